package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, statement := context.Background(), os.Getenv("STATEMENT")
	connection, err := pgx.Connect(ctx, "")
	check(err)
	for number := 0; ; number++ {
		var alone, within int
		check(connection.QueryRow(ctx, statement, number).Scan(&alone))
		check(pgx.BeginFunc(ctx, connection, func(tx pgx.Tx) error { return tx.QueryRow(ctx, statement, number).Scan(&within) }))
		if alone != number || within != number {
			log.Fatal("another number came back")
		}
		fmt.Println(number)
		time.Sleep(30 * time.Millisecond)
	}
}
