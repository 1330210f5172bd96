package plan

const help = `Prints the recommended TTL, node timeout and restart guard, the number of
Redis commands that a job needs, and the expected downtime with 1, 3 and 5
nodes. If other clients use a longer TTL, pass it as -restart-guard.

   redlock plan -rtt 2ms/15ms -job 1m/15m -outage 10s -crash-wait 1m

With -ttl, plan evaluates that TTL instead of choosing one, and prints a
warning for each requirement that the TTL misses.

Without -rtt, plan measures the write latency of the nodes in -nodes. It
writes a probe key (the prefix plus "redlock-doctor:...") to each node and
then deletes it.

EXIT STATUS:
   0    a plan was printed, possibly with warnings
   64   invalid flags, or no TTL meets the requirements
   69   fewer than a quorum of nodes could be measured

RECOMMENDATIONS:
   TTLs are rounded up to a multiple of 5s. The outage is assumed to start just
   before an extension is due, and nodes are assumed to fail independently. The
   default restart guard is the longer of the TTLs for Go and for redlock run.

   The printed Go options set NodeTimeout. The printed command line has
   -node-timeout if the default of 50ms is too short, or to override a node
   timeout that you have set. Plan recommends retries for three node timeouts if
   that exceeds their default of 400ms.

   If -nodes has only one node, plan recommends the defaults for one node, even
   with -rtt: a node timeout of 1.5s, and retries for 3s. With any number of
   nodes, a -retry-for that you pass replaces the recommended value.

   With -loss-guard, plan compares 3, 4 and 5 nodes, shows when locks are
   delayed, and warns if the delay does not fit -period or -crash-wait.

COMMAND COUNTS:
   Command counts are summed over all nodes. "Executed" adds the commands inside
   scripts, as total_commands_processed does. A skip is a lock attempt on a
   held lock. A wait includes acquiring and releasing the lock afterwards. The
   library keeps its connections open, whereas each redlock run connects anew.
   The counts include the tracking of a lock that is held for over 250ms, and
   assume no minimum hold.`
