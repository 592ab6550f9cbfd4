package client_test

import (
	"context"
	"fmt"
	"log"

	"pando/client"
)

// Only one process at a time writes the report.
func ExampleClient_Lock() {
	c, err := client.New(client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	lock, err := c.Lock(context.Background(), "report", client.LockOptions{})
	if err != nil {
		log.Print(err)
		return
	}
	defer lock.Unlock()

	// The work uses the lock's context, so that it stops if the lock is in danger.
	_, err = c.Set(lock.Context(), "/report", fmt.Sprint("written by holder ", lock.Index), client.SetOptions{})
	if err != nil {
		log.Print(err)
	}
}
