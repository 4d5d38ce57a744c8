-- MAY_LOCK
SELECT has_function_privilege('public', to_regprocedure('pg_catalog.pg_sequence_last_value(regclass)'), 'EXECUTE') IS TRUE;
