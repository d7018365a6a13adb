package objdef

// AggregationPrefix starts the names of the queues on which flows store aggregations.
const AggregationPrefix = "SYSTEM.BROKER.AGGR."
