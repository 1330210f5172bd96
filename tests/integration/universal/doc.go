// Package universal tests redlock.NewFromUniversal with real servers and Sentinels, and has no API.
package universal
