CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE cities (name text PRIMARY KEY, zips int[]);
CREATE TABLE orders (id int PRIMARY KEY, city varchar(20) NOT NULL, note text COLLATE "en-x-icu", cents int NOT NULL, doc jsonb, raw json,
  tags text[], codes varchar(5)[] COLLATE "C", prices numeric(6, 2)[], times timestamptz(3)[], moods mood[], raws json[]);
CREATE TABLE copies (id int PRIMARY KEY, tags text[], raw json);
