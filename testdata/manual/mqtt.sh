requires REQUIRE_MQTT_CLIENTS command -v mosquitto_sub
start QM1
