// consumer.go FILE URL…
package main

import ("bufio"; "context"; "encoding/json"; "fmt"; "log"; "net/http"; "os"; "strconv"; "time")

var account struct { Total int; Cursor string }

func must(err error) { if err != nil { log.Fatal(err) } }

func follow(url, path string) {
	start := "from=1"
	if account.Cursor != "" { start = "after=" + account.Cursor }
	feed, end := context.WithCancel(context.Background())
	defer end()
	silence := time.AfterFunc(30*time.Second, end)
	request, _ := http.NewRequestWithContext(feed, "GET", url+"/v1/items?"+start, nil)
	answer, err := http.DefaultClient.Do(request)
	if err != nil { return }
	defer answer.Body.Close()
	for lines := bufio.NewReader(answer.Body); err == nil; silence.Reset(30 * time.Second) {
		var line []byte
		var item struct { Data, Cursor string; Error struct{ Message string; Retryable bool } }
		if line, err = lines.ReadBytes('\n'); len(line) == 1 { continue }
		json.Unmarshal(line, &item)
		if answer.StatusCode/100 == 4 && !item.Error.Retryable { log.Fatal(answer.Status, ": ", item.Error.Message) }
		if item.Cursor == "" { return } // An error, or a line that was cut off.
		amount, wrong := strconv.Atoi(item.Data)
		must(wrong)
		account.Total, account.Cursor = account.Total+amount, item.Cursor
		saved, _ := json.Marshal(account)
		must(os.WriteFile(path+".new", saved, 0o600)) // Sync it, too, where a power cut must not lose it.
		must(os.Rename(path+".new", path))
		fmt.Println(account.Total)
	}
}

func main() {
	path, urls := os.Args[1], os.Args[2:]
	if saved, err := os.ReadFile(path); !os.IsNotExist(err) { must(json.Unmarshal(saved, &account)) }
	for turn := 0; ; turn++ {
		follow(urls[turn%len(urls)], path)
		time.Sleep(200 * time.Millisecond)
	}
}
