package proxysub

// Incarnation identifies a queue manager's data from its creation or restore onwards. It is 0 if unknown.
type Incarnation uint32

// IncarnationOf returns the incarnation of a queue manager that has never been restored.
func IncarnationOf(qmid string) Incarnation { return Incarnation(Digest(qmid)) | 1<<31 }
