#!/bin/bash
# As root: stops every queue manager and listener of this host.
set -e
for qm in $(dspmq | sed 's/^QMNAME(\([^)]*\)).*/\1/'); do
  if dspmq -m "$qm" | grep -q 'STATUS(Running)'; then endmqm -i "$qm"; fi
  endmqlsr -w -m "$qm"
done
