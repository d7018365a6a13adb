requires REQUIRE_TOOLS command -v curl jq
#> dev.json
grep -q QM1 dev.json
#> QLOCAL(SMALL)
examples=$REPOSITORY/examples/testing
diff queues.mqsc "$examples/queues.mqsc"
for fixture in spring/src/test/java/orders/WithQueueManager.java python/conftest.py node/fixture.js; do
  listing "$(grep -F -- --temporary "$examples/$fixture")" | diff - "$examples/$fixture"
  [ "$(wc -l <"$examples/$fixture")" -lt 20 ]
done
#> /qmgrd/reset
test -z "$(qmgrd browse QM1 ORDERS)"
#> exec 3>&-
while [ -e "$QMGRD_DATA" ]; do sleep 0.1; done
