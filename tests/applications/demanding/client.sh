#!/bin/sh
# client.sh PROGRAMS HOST PROGRAM write|list: writes once and prints the ID of that write, or prints all IDs.
set -eu
programs=$1 host=$2 id=$(date +%s%N)
get() { curl --silent --fail --max-time 3 "$@"; }
gitea() { get --user lab:lab-password "$@"; }
sql() { psql -XqAt "host=$host port=5433 user=postgres connect_timeout=2 tcp_user_timeout=2000" -c "$1"; }
mongo() { "$programs/bin/python" -c "import pymongo; it = pymongo.MongoClient('$host', journal=True, timeoutMS=2000).a.b; print($1, sep='\n')"; }
samples() { get "http://$host:9090/api/v1/query" --data "query=up[$1]" | jq -e '.data.result[].values[][0]'; }

case "$3 $4" in
'mongodb write') mongo 'it.insert_one({}).inserted_id' ;;
'mongodb list') mongo "*it.distinct('_id')" ;;
'gitea write') gitea --json "{\"emails\": [\"$id@example.org\"]}" "http://$host:3000/api/v1/user/emails" >&2 && echo "$id@example.org" ;;
'gitea list') gitea "http://$host:3000/api/v1/user/emails" | jq -er '.[].email' ;;
# It writes by itself. A sample that it has shown counts as acknowledged.
'prometheus write') samples 500ms | tail -n 1 ;;
'prometheus list') samples 1h ;;
'postgresql write') sql "create table if not exists writes (id bigint); insert into writes values ($id) returning id" ;;
'postgresql list') sql 'table writes' ;;
esac
