#!/usr/bin/env bash
# A job of the rough night: night-job.sh RECORDS WORKER. The id of its item ends with its length in seconds.
# It appends the time to a file of its own: at its start, once a second, and when it has finished.
set -eu
cd "$1"
record() { echo "$1 $EPOCHREALTIME" >>"$worker.$QUORATE_WORK_ID.$QUORATE_WORK_TOKEN"; }
worker=$2

record started
# Like a rank of torchrun, the child has a session of its own. Only the worker ends it.
setsid sleep 86400 &
for ((left = ${QUORATE_WORK_ID##*-}; left > 0; left--)); do
  sleep 1
  record running
done
echo "{\"run\": $QUORATE_WORK_TOKEN}"
record finished
