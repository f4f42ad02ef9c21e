{# Declares a model as a view that `holdfast sql serve` maintains. #}
{% materialization holdfast_view, adapter='postgres' %}
  {% set table = this.incorporate(type='table') %}
  {% set name = holdfast_literal(table.include(database=false)) %}
  {% set existing = load_cached_relation(this) %}

  {{ run_hooks(pre_hooks, inside_transaction=false) }}
  {{ run_hooks(pre_hooks, inside_transaction=true) }}

  {% set before = holdfast_definition(table) %}
  {% call statement('main') %}
    {% if existing is not none and before is none %}
      DROP {{ existing.type | replace('_', ' ') }} IF EXISTS {{ existing }} CASCADE;
    {% endif %}
    SELECT holdfast.create_view({{ name }}, {{ holdfast_literal(sql) }}, with_data => false, replace => true)
  {% endcall %}

  {# An unchanged query keeps its definition. Any other is computed now, so that later models and tests see its rows. #}
  {% if should_full_refresh() or holdfast_definition(table) != before %}
    {% do run_query('SELECT holdfast.refresh_view(' ~ name ~ ')') %}
  {% endif %}
  {% if before is none %}
    {% do create_indexes(table) %}
  {% endif %}

  {{ run_hooks(post_hooks, inside_transaction=true) }}
  {% do apply_grants(table, config.get('grants'), should_revoke=before is not none) %}
  {% do persist_docs(table, model) %}
  {{ adapter.commit() }}
  {{ run_hooks(post_hooks, inside_transaction=false) }}
  {{ return({'relations': [table]}) }}
{% endmaterialization %}

{# Returns the OID of a view's definition, 0 if a CASCADE has dropped that definition, or none for any other relation. #}
{% macro holdfast_definition(table) %}
  {% set found = run_query('SELECT coalesce(definition::oid, 0)::bigint FROM holdfast.views WHERE schema = '
      ~ holdfast_literal(table.schema) ~ ' AND name = ' ~ holdfast_literal(table.identifier)) %}
  {{ return(found.rows[0][0] if found.rows | length > 0 else none) }}
{% endmacro %}

{% macro holdfast_literal(text) %}
  {{ return("E'" ~ (text | string | replace("\\", "\\\\") | replace("'", "''")) ~ "'") }}
{% endmacro %}
