.PHONY: e2e-mqtt demo-mqtt crash-mqtt bench-mqtt
CRASH_TARGETS += crash-mqtt
E2E_TARGETS += e2e-mqtt

demo-mqtt: build ## pass messages between Mosquitto's clients and a queue, across a kill -9
	@BIN='$(CURDIR)/$(BIN)' examples/demo-mqtt.sh

crash-mqtt: ## cut the power 300 times under MQTT clients, and kill their queue manager
	QMGRD_BUDGET=crash REQUIRE_MQTT_CLIENTS=1 $(GO) test -count 1 -timeout 30m -v -run 'SurvivePowerLoss|AcrossTenKills' \
		./internal/tests/testnet/mqttclients

bench-mqtt: ## measure MQTT beside Mosquitto and NATS
	$(MAKE) bench-parts BENCH_PARTS=mqtt-qos0,mqtt-qos1,mqtt-websockets,mqtt-retained,mqtt-idle

e2e-mqtt:
	e2e/mqtt
