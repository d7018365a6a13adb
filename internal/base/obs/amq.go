package obs

import "strings"

// Notice is one row of the error log's message table: what a message means and what an operator does about it. The
// text itself comes with the event, because it names the object.
type Notice struct {
	Explanation, Action string
}

// notices are keyed by identifier without its severity letter. The words are ours.
var notices = map[string]Notice{
	"AMQ5008": {"A queue manager component ended unexpectedly.",
		"Check the preceding entries, fix the cause and restart the queue manager."},
	"AMQ5026": {"A listener has started. Clients and channels can connect at the address shown.",
		"None."},
	"AMQ5027": {"A listener has ended and no longer accepts connections.",
		"None if this was requested. Otherwise run START LISTENER."},
	"AMQ5028": {"A service program was started.", "None."},
	"AMQ5029": {"A service program has ended.",
		"None if this was requested. Otherwise check the service's STDERR file, then run START SERVICE."},
	"AMQ5032": {"A service program could not be started.",
		"Check STARTCMD, the permissions of the file it names and the user ID the queue manager runs as."},
	"AMQ5041": {"The queue manager is starting: its store is open and its objects are loaded.", "None."},
	"AMQ5051": {"The queue manager has started and is accepting connections.", "None."},
	"AMQ7499": {"The queue manager was killed or failed, or its host stopped, before this start.",
		"Look for the cause in the earlier entries, and in the log of the system or the container runtime."},
	"AMQ5776": {"A command in a startup script failed, so the queue manager was not started.",
		"Correct the command at the file and line shown, or start with --mqsc-lenient to log such failures and continue."},
	"AMQ5777": {"A command in a startup script failed. Startup continues in lenient mode.",
		"Correct the command at the file and line shown."},
	"AMQ5806": {"The queue manager accepts client connections.", "None."},
	"AMQ3200": {"An instance of a replicated queue manager has started, and is not the active one.",
		"None. dspmq -o nativeha -x shows the instances."},
	"AMQ3201": {"An instance of a replicated queue manager was elected, and starts the queue manager.", "None."},
	"AMQ3202": {"The active instance lost contact with both replicas, or another instance was elected. Its clients are disconnected.",
		"If it recurs, check the network and the disks, or raise HeartbeatTimeout."},
	"AMQ3203": {"An instance that lost the active role could not run its program again, and ends.", "Start it again."},
	"AMQ3204": {"The active instance ended without handing over. NPMCLASS(HIGH) messages may be lost.",
		"None if all instances were being stopped. Otherwise check them with dspmq -o nativeha -x."},
	"AMQ3205": {"A connection between two instances of a replicated queue manager failed or was refused.",
		"None if the other instance was stopped. Otherwise check the network, and compare the NativeHA stanzas and keys of both."},
	"AMQ3206": {"An instance's data is damaged, out of date or contradicts the active instance. It is moved to damaged/ and rebuilt.",
		"If it has commits that the active instance lacks, recover its messages from damaged/. Then delete that directory."},
	"AMQ3207": {"An instance's directory was copied or restored, so it may have forgotten commits.", "Start both other instances."},
	"AMQ3210": {"The role of a group in cross-region replication has changed.", "Check both sites with dspmq -g."},
	"AMQ3211": {"Replication between the live group and the recovery group is interrupted. It is tried again.",
		"Check the addresses, keys and disk space of both groups."},
	"AMQ3212": {"The live group and the recovery group have diverged, so nothing is replicated.",
		"Run qmgrd recovery rejoin on the group whose data is to be replaced."},
	"AMQ3213": {"A forced switch may have lost subscriptions, so publications from other queue managers are held.",
		"Define the missing subscriptions, then set GET(ENABLED) on SYSTEM.INTER.QMGR.PUBS."},
	"AMQ8060": {"A standby instance has started. It takes over when the active instance ends.", "None."},
	"AMQ8352": {"The standby instance is becoming the active one.", "Start a new standby with strmqm -x. If no switchover was requested, find out why the other instance ended."},
	"AMQ7279": {"The active instance has lost its lock on the shared directory, or cannot confirm it. Another instance may take over.",
		"Check the connection to the file server, then start a standby here with strmqm -x."},
	"AMQ8919": {"The pattern that was given to dspmq matches the name of no queue manager.",
		"Run dspmq without -m to list the queue managers."},
	"AMQ8940": {"A command in an automatic configuration script failed. The remaining commands still run.",
		"Correct the command at the file and line shown."},
	"AMQ5540": {"An application supplied incorrect credentials, omitted required ones, or supplied ones that could not be checked.",
		"Correct the cause shown: the application's credentials, CHCKCLNT, the LDAP directory or the token issuer. " +
			"For the password file, use qmgrd user add."},
	"AMQ8077": {"No authority record grants the requested access to the user or the user's groups.",
		"To allow access, run SET AUTHREC for the object and the authority that the user lacks. Records in parentheses are those that apply now; a generic one covers other objects too."},
	"AMQ8505": {"The command server could not deliver a reply, or received a message that is not a valid command. " +
		"Unless its report options asked for it to be discarded, it is on the dead-letter queue, with the reason code in its header.",
		"Check that the reply-to queue exists and is not full, and that the sender has put authority."},
	"AMQ8219": {"The command server, which processes messages on the command queue, started or stopped.",
		"None if this was requested. Otherwise check the preceding entry, then run strmqcsv."},
	"AMQ8507": {"A command server message could not be put on its destination or on the dead-letter queue, and was discarded. " +
		"The command itself was executed.", "Set DEADQ of the queue manager to a queue that exists and is not full."},
	"AMQ8508": {"The command server cannot read the command queue. Command messages are not processed and remain " +
		"on the queue.", "Remove the cause (GET(DISABLED), another program that has the queue open), then run strmqcsv."},
	"AMQ8509": {"The command server repeatedly failed to commit its units of work.",
		"Check the log for storage errors, then run strmqcsv."},
	"AMQ9245": {"A client connected without a user ID.", "Configure a user ID in the client, set the channel's MCAUSER, or add a CHLAUTH " +
		"record with USERSRC(MAP)."},
	"AMQ9465": {"A cluster member changed its role or was removed.", "None, if the change was intended."},
	"AMQ9464": {"A cluster definition is incomplete or in conflict, or cluster maintenance failed. The text names the cause.",
		"Check DISPLAY CLUSQMGR(*) ALL, and see Troubleshooting in docs/clusters.md."},
	"AMQ8995": {"A security setting or certificate needs attention.", "Run qmgrd check --security, and see docs/security.md."},
	"AMQ8996": {"REFRESH SECURITY failed.", "Correct the cause shown, and run the command again."},
	"AMQ8997": {"A user logged in or asked for an administrative change over HTTP.", "None."},
	"AMQ9631": {"The client's TLS settings do not match the channel's SSLCIPH.",
		"Use the same CipherSpec at both ends, or set SSLCIPH(ANY_TLS12_OR_HIGHER) on the channel."},
	"AMQ9633": {"The TLS handshake failed. This entry shows the local error; the peer's log may have more detail.",
		"Check that each end trusts the other's certificate (trust.pem in SSLKEYR), that neither has expired, and that the TLS versions match."},
	"AMQ9636": {"The distinguished name in the client's certificate does not match the channel's SSLPEER.",
		"Use another certificate, or change SSLPEER."},
	"AMQ9637": {"A client sent no certificate, and its channel requires one.", "Give the client a key store, or set SSLCAUTH(OPTIONAL)."},
	"AMQ9657": {"Keys and certificates for TLS cannot be used.", "See docs/security.md for the location and format of the key repository (SSLKEYR); " +
		"then REFRESH SECURITY TYPE(SSL)."},
	"AMQ9776": {"A channel authentication record of type BLOCKUSER lists the user.",
		"To allow the user, run SET CHLAUTH TYPE(BLOCKUSER) for this channel with a different list. Consider the risk " +
			"before allowing administrators to connect over a channel."},
	"AMQ9777": {"The most specific matching channel authentication record has USERSRC(NOACCESS).",
		"To allow the connection, add a more specific record with SET CHLAUTH. DISPLAY CHLAUTH MATCH(RUNCHECK) shows which record applies."},
	"AMQ8998": {"Changes take effect, but errors/changes.log lacks those that could not be written.",
		"Check the free space and the permissions of the errors directory."},
	"AMQ9788": {"The name servers did not answer. The caller is refused if a CHLAUTH record with a host name could have changed the result.",
		"Repair the name servers, or use IP addresses in the records."},
	"AMQ9786": {"A channel authentication record of type BLOCKADDR lists the address. Nothing was read from the peer.",
		"To allow the connection, remove the address from the list: SET CHLAUTH('*') TYPE(BLOCKADDR) ACTION(REMOVE)."},
	"AMQ9798": {"Passwords are sent over the network in plaintext.", "Use --dev for development only, or configure certificates (docs/dev-setup.md)."},
	"AMQ6109": {"This event has no specific message ID.",
		"See the message text. If the problem recurs, report it with the surrounding entries."},
	"AMQ6119": {"A write or sync failed, or a file of the store is damaged or gone. Continuing would risk " +
		"acknowledged messages, so the queue manager ends.",
		"Check the disk and the free space of the data directory, run qmgrd check, then start again."},
	"AMQ6125": {"An internal error ended one request. The queue manager continues.",
		"Report the problem and include this entry, which shows where the error occurred."},
	"AMQ8599": {"This member's etcd node failed, or its copy of the queue-sharing group's store cannot be used. Private queues are " +
		"not affected, and neither are shared queues while the other members have a quorum.",
		"Correct the cause that the text names, such as a full disk. The node restarts, and fetches a new copy if it needs one."},
	"AMQ7017": {"The data directory cannot be used in its current state.",
		"The text names the file. Restore it from a backup, or run qmgrd check for the details."},
	"AMQ7472": {"A message is damaged on disk and was not delivered. The application that tried to get it received " +
		"reason 2101. Other messages on the queue are still delivered. The damaged message counts in CURDEPTH.",
		"Find the cause of the damage. Stop the queue manager and run qmgrd check to list all damage. If the message is " +
			"not needed, start the queue manager with --accept-loss to discard it; otherwise restore the data directory from a backup."},
	"AMQ7463": {"A unit of work or a definition was refused because the file system of the data directory is full. " +
		"It was not stored. Gets and other operations that need no space continue. This entry is logged at most once a minute.",
		"Free space on the file system of the data directory, or get messages that are no longer needed."},
	"AMQ7474": {"The disk was full, and a unit of work has now been written successfully.", "None."},
	"AMQ7487": {"Units of work were prepared by a transaction manager (XA), which did not resolve them before the queue manager " +
		"ended. Messages they put remain invisible, and messages they got remain locked.",
		"Start the transaction manager so that it resolves them. If it is unavailable, use qmgrd trn resolve."},
	"AMQ7488": {"An operator resolved a prepared unit of work manually. The transaction manager receives the outcome when " +
		"it tries to complete the unit of work (XA_HEURCOM or XA_HEURRB).",
		"Resolve the global unit of work in the same way in the other resource managers."},
	"AMQ7489": {"Messages that were sent with a delivery delay are due, but cannot be put on their destination.",
		"The entry shows the destination and reason. Fix the cause; messages on SYSTEM.DDELAY.LOCAL.QUEUE are retried every 30 seconds."},
	"AMQ9870": {"A uniform cluster moved an application instance, to balance the members or because this one is suspended.", "None."},
	"AMQ9871": {"A moved application instance reconnected to the same member. DISPLAY APSTATUS TYPE(LOCAL) shows it with IMMREASN(NOREDIR).",
		"Give the client the addresses of all members. IBM's clients need one channel table entry for each, with clientWeight 1 and affinity none."},
	"AMQ7495": {"The messages on the queue take more space than MAXFSIZE allows. They are kept, and further puts are refused.",
		"Get messages from the queue, or raise its MAXFSIZE with ALTER QLOCAL."},
	"AMQ7493": {"Messages were discarded for the reason shown. qmgrd_discarded_messages_total counts them.",
		"Look the reason up in the manual, under \"When messages are discarded\". Check that DEADQ names a usable queue."},
	"AMQ7492": {"A clean shutdown saves the nonpersistent messages on NPMCLASS(HIGH) queues. This one could not, " +
		"most likely because the disk was full, the instance had lost its quorum, or MQ_GRACE_PERIOD ended.",
		"Before the next shutdown, free disk space or raise MQ_GRACE_PERIOD. Keep a quorum until the active instance has ended. " +
			"Use persistent messages for data that must not be lost."},
	"AMQ7048": {"The store detected an unusual condition at startup or shutdown. No acknowledged data " +
		"was lost unless the message text says so. From dspmq, AMQ7048E means that the queue manager does not exist.",
		"None after a power failure or a killed process. If it recurs otherwise, check the disk."},
	"AMQ7077": {"The request requires an administrator: root, the user that runs the queue " +
		"manager, or a member of the administrators' group.",
		"Run the command as an administrator, or set Group in the AdminSocket stanza of qm.ini."},
	"AMQ7090": {"Part of qm.ini is unknown or invalid, and is ignored.",
		"Correct or remove it."},
	"AMQ8003": {"The queue manager has started.", "None."},
	"AMQ8001": {"The queue manager did not exist, so the start created it.",
		"None if this was intended. If its name was mistyped, stop it, delete it with dltmqm and disable its systemd unit."},
	"AMQ8004": {"The queue manager has ended.", "None."},
	"AMQ8156": {"The queue manager is ending and accepts no new work.", "None."},
	"AMQ9209": {"A connection was closed unexpectedly.", "See the message text for the cause."},
	"AMQ9218": {"A listener could not bind its address.",
		"Check whether another program is using the port (ss -ltnp) and that the address belongs to this machine. " +
			"A listener that starts with the queue manager is tried again every five seconds."},
	"AMQ8978": {"A message flow has started.", "None."},
	"AMQ8979": {"A message flow has stopped. Messages wait on its input queues.", "None if this was requested."},
	"AMQ8986": {"Aggregations cannot end, because their fan-in is not running or cannot put its results.",
		"Start the fan-in, or enable or drain the queue. DISPLAY AGGRSTATUS and DISPLAY FLSTATUS show the state."},
}

// Explain finds the row of an identifier, with or without its severity letter.
func Explain(id string) (Notice, bool) {
	id = strings.TrimRight(id, "IWEST")
	n, ok := notices[id]
	if !ok {
		n, ok = networkNotices[id]
	}
	return n, ok
}
