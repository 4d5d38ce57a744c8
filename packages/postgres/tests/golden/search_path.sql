-- SEARCH_PATH
SELECT current_setting('search_path');
