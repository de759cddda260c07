// caller.go NAME URL… < numbers
package main

import ("bufio"; "encoding/json"; "fmt"; "log"; "net/http"; "os"; "strings"; "time")

func main() {
	name, urls, turn := os.Args[1], os.Args[2:], 0
	client := http.Client{Timeout: 40 * time.Second}
	lines := bufio.NewScanner(os.Stdin)
	for number := 0; lines.Scan(); number++ {
		for ; ; turn++ {
			request, _ := http.NewRequest("POST", urls[turn%len(urls)]+"/v1/submit", strings.NewReader(lines.Text()))
			request.Header.Set("Idempotency-Key", fmt.Sprintf("%s-%d", name, number))
			request.Header.Set("Content-Type", "application/octet-stream")
			// After an error the outcome is unknown. The key makes it safe to send the item again.
			if answer, err := client.Do(request); err == nil {
				var said struct { Height int64; Error struct{ Message string; Retryable bool } }
				err = json.NewDecoder(answer.Body).Decode(&said)
				answer.Body.Close()
				if err == nil && said.Height > 0 {
					fmt.Println(said.Height)
					break
				}
				if answer.StatusCode/100 == 4 && !said.Error.Retryable {
					log.Fatal(answer.Status, ": ", said.Error.Message)
				}
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
	if lines.Err() != nil { log.Fatal(lines.Err()) }
}
