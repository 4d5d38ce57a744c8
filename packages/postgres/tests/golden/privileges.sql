-- FOR_TRIM
SELECT has_table_privilege(to_regclass($1::VARCHAR), 'SELECT') AND has_table_privilege(to_regclass($2::VARCHAR), 'SELECT') AND has_table_privilege(to_regclass($3::VARCHAR), 'SELECT') AS anon_1, has_table_privilege(to_regclass($4::VARCHAR), 'SELECT') AND has_table_privilege(to_regclass($4::VARCHAR), 'INSERT') AND has_table_privilege(to_regclass($4::VARCHAR), 'UPDATE') AS anon_2;

-- HAS_PRIVILEGE
SELECT has_table_privilege(to_regclass($1::VARCHAR), $2::VARCHAR) AS has_table_privilege_1;
