{{ config(materialized='holdfast_view', indexes=[{'columns': ['country'], 'unique': true}]) }}

SELECT country, sum(cents) AS cents FROM {{ ref('real_orders') }} WHERE country <> '' GROUP BY 1
