package objdef

// AggregationPrefix starts the names of the queues on which flows store aggregations.
const AggregationPrefix = "SYSTEM.BROKER.AGGR."

// HTTPRequestQueue holds the requests of HTTPREQ nodes until their responses are on the reply queues.
const HTTPRequestQueue = "SYSTEM.BROKER.HTTP.REQUEST"

// HTTPRequestFormat is the Format of those requests.
const HTTPRequestFormat = "QMGDHTTP"
