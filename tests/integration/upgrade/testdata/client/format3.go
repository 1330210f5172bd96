package main

// init adds the commands that need stored format 3.
func init() {
	commands["detach"] = detach
	commands["resume"] = func(args []string) string { return keep(client.Resume(ctx, args[0], ttl)) }
	commands["discard"] = func(args []string) string { return status(client.ReleaseTicket(ctx, args[0])) }
}

func detach([]string) string {
	ticket, err := lock.Detach()
	if err != nil {
		return status(err)
	}
	return ticket
}
