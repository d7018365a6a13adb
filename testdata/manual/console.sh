#> --http
answers 200 /console/
answers 401 /qmgrd/queues
answers 401 /ibmmq/rest/v3/login --json '{"username":"admin","password":"mistyped"}'
answers 204 /ibmmq/rest/v3/login --json '{"username":"admin","password":"passw0rd"}' -c cookies
answers 200 /qmgrd/queues -b cookies
