-- The fields of `Survey`. A lock or a missing right here must not fail the statements before.
\set ON_ERROR_STOP off
set statement_timeout = '2s';
set lock_timeout = '100ms';
-- Reading the files also updates pending_restart for this session.
select coalesce(jsonb_agg(jsonb_build_object(
    'file', sourcefile, 'number', sourceline, 'name', lower(name), 'value', setting, 'error', error
) order by seqno), '[]') as lines from pg_file_settings where sourcefile is not null \gset
-- Only the server knows which locales it can load.
do $$ declare name text; loads jsonb := '{}'; begin
    for name in select distinct unnest(array[datcollate, datctype]) from pg_database where datallowconn loop
        begin
            perform set_config('lc_time', name, true);
            loads := loads || jsonb_build_object(name, true);
        exception when invalid_parameter_value then
            loads := loads || jsonb_build_object(name, false);
        end;
    end loop;
    perform set_config('sfha.locales', loads::text, false);
end $$;
select jsonb_build_object(
    'lines', :'lines'::jsonb,
    'running', array(
        select jsonb_build_object('name', name, 'value', setting, 'default', boot_val,
            -- The flag stays when a new line is taken back before the restart.
            'is_pending', pending_restart and (source = 'configuration file'
                or :'lines'::jsonb @> jsonb_build_array(jsonb_build_object('name', name))))
        from pg_settings where pending_restart or name like 'max%'),
    'unsafe_commits', array(
        select concat_ws('@', nullif(setrole, 0)::regrole, (select datname from pg_database where oid = setdatabase))
        from pg_db_role_setting, unnest(setconfig) setting
        where setting ~* '^synchronous_commit=(?!(on|true|yes|1|remote_apply)$)'),
    'locales', coalesce(current_setting('sfha.locales', true), '{}')::jsonb,
    'other_collations', array(
        select datname from pg_database where datallowconn and datcollversion <> pg_database_collation_actual_version(oid)),
    'tablespaces', array(select spcname from pg_tablespace where spcname not in ('pg_default', 'pg_global')),
    'unarchived', (
        select min(replace(name, '.ready', '')) from pg_ls_archive_statusdir(), pg_stat_archiver
        where current_setting('archive_mode') <> 'off' and name like '%.ready'
            and (name = last_failed_wal || '.ready' or greatest(modification, last_archived_time) < now() - interval '5 min')),
    'slots', array(select slot_name from pg_replication_slots where not temporary));
