SELECT country, cents FROM {{ source('shop', 'orders') }} WHERE country NOT LIKE 'test%'
