package process

import "time"

// StopWithin is Stop with the given time between SIGTERM and SIGKILL.
func (s *Server) StopWithin(grace time.Duration) error { return s.stop(grace) }
