#> openssl
start_instances
a$ eventually in_sync
