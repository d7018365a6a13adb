package paths

// GroupDir is the subdirectory of a queue manager that holds its membership of a queue-sharing group.
const GroupDir = "group"
