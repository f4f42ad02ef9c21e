CREATE FUNCTION share(part numeric(3), whole numeric) RETURNS numeric(3,1) RETURN CASE WHEN whole <> 0 THEN part / share.whole END;
CREATE FUNCTION percent(numeric, numeric) RETURNS int LANGUAGE sql IMMUTABLE RETURN 100 * share($1, $2);
CREATE FUNCTION filled(x text) RETURNS text STRICT RETURN coalesce(x, 'none');
CREATE FUNCTION shout(x text) RETURNS varchar RETURN upper(x);
CREATE FUNCTION same(x numeric) RETURNS numeric RETURN x;
CREATE FUNCTION label(x text) RETURNS text RETURN 'é';
CREATE FUNCTION initial(x text, y text) RETURNS text RETURN upper(left(x, 1));
