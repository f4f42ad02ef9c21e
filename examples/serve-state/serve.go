package main

import (
	"fmt"
	"log"
	"net/http"
	"strconv"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

func serve(address string) error {
	client, err := holdfast.NewQueryClient()
	if err != nil {
		return err
	}
	defer client.Close()
	totals := holdfast.QueryValue[int64](client, jobName, operator, total)
	bought := holdfast.QueryMap[int64](client, jobName, operator, items)

	routes := http.NewServeMux()
	routes.HandleFunc("GET /customers/{id}", func(w http.ResponseWriter, r *http.Request) { answer(w, r, totals) })
	routes.HandleFunc("GET /customers/{id}/items/{item}", func(w http.ResponseWriter, r *http.Request) {
		answer(w, r, bought.Entry(r.PathValue("item")))
	})
	return http.ListenAndServe(address, routes)
}

// answer writes the state of the customer in the path.
func answer(w http.ResponseWriter, r *http.Request, query holdfast.StateQuery[int64, int64]) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	switch entry, err := query.Get(r.Context(), id); {
	case err != nil:
		log.Print(err)
		http.Error(w, "the query has failed", http.StatusBadGateway)
	case !entry.Found:
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprintln(w, "null")
	default:
		fmt.Fprintln(w, entry.Value)
	}
}
