using System.Net;
using System.Text.Json;
using Chronik.Client;
using Confluent.Kafka;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Api;

/// <summary>Searching, reading and writing records through the API.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class RecordTests(ConsoleBroker broker)
{
    private static readonly long Hour = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

    private ApiClient Api => broker.Api;

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Searches_that_continue_find_each_record_once_whatever_ends_them()
    {
        await broker.CreateAsync("mixed", partitions: 3);
        Random random = new(27);
        List<string> written = [];
        for (int batch = 0; batch < 30; batch++)
        {
            (int count, int size) = batch % 5 == 0 ? (2, 200_000) : (random.Next(1, 60), random.Next(1, 2000));
            string[] keys = [.. Enumerable.Range(written.Count, count).Select(n => $"{n:D4}")];
            await WriteAsync(broker.Host, "mixed", random.Next(3), keys.Select((key, i) => Record(
                key, $$"""{"n":{{(written.Count + i) % 37}},"pad":"{{new string('x', size)}}"}""", Hour + written.Count + i)));
            written.AddRange(keys);
        }

        HashSet<string> reasons = [];
        foreach ((string order, string bound) in ((string, string)[])[("oldest", "from"), ("newest", "to")])
        {
            foreach ((string filter, int every) in ((string, int)[])[("", 1), ("n%3D0", 37), ("n<37", 1)])
            {
                List<string> found = [];
                for (string next = ""; ;)
                {
                    (JsonElement[] records, JsonElement end) =
                        await Api.SearchAsync("mixed", $"order={order}&limit=90&filter={filter}{next}");
                    string[] keys = [.. records.Select(record => record.Text("key.text")!)];
                    Assert.Equal(order == "oldest" ? keys.Order() : keys.OrderDescending(), keys);
                    found.AddRange(keys);
                    reasons.Add(end.Texts("ended", "why"));
                    if (end.Text("ended") == "done") break;
                    Assert.NotEqual("0", end.Text("read"));
                    next = $"&{bound}={end.Text("next")}";
                }

                Assert.Equal(written.Where((_, n) => n % every == 0), found.Order());
            }
        }

        Assert.Equal(["bytes chronik.console.search-bytes = 1 MiB", "done -", "records limit = 90"], reasons.Order());
    }

    [Fact]
    public async Task A_search_begins_at_a_position_and_its_end_leads_to_newer_records()
    {
        await broker.CreateAsync("positions", partitions: 2);
        await broker.WriteAsync("positions", Record(null, "a", Hour), Record(null, "b", Hour + 1000), Record(null, "c"));
        string second = $"{DateTimeOffset.FromUnixTimeMilliseconds(Hour + 1000):yyyy-MM-ddTHH:mm:ss.fff}Z";
        foreach ((string query, string values) in ((string, string)[])
            [
                ("", "abc"), ("from=1", "bc"), ("from=-1", "c"), ("from=30m", "c"), ($"from={second}", "bc"), ("from=end", ""),
                ("to=2&order=newest", "ba"), ("partition=1", ""),
            ])
            Assert.Equal((query, values), (query, await ValuesAsync(query)));
        string end = (await Api.SearchAsync("positions", "order=newest&limit=1")).End.Text("end")!;
        await WriteAsync(broker.Host, "positions", 1, Record(null, "d"));
        Assert.Equal("d", await ValuesAsync($"from={end}"));
        foreach ((string query, string reason) in ((string, string)[])
            [
                ("from=Friday", "is not a position"), ("from=4", "it ends at 3"), ("from=0@x", "bookmark"),
                ("partition=2", "no partition 2"),
                ("filter=a%3D", "is missing"), ("value=xml", "one of text, json"), ("limit=-1", "whole number"),
            ])
            Assert.Contains(reason, await Api.RefusedAsync(HttpStatusCode.BadRequest, "GET", $"topics/positions/records?{query}"));

        async Task<string> ValuesAsync(string query) =>
            string.Concat((await Api.SearchAsync("positions", query)).Records.Select(record => record.Text("value.text")));
    }

    [Fact]
    public async Task Transactions_and_tombstones_are_visible_as_such()
    {
        await broker.CreateAsync("ledger");
        ProducerConfig config = new() { BootstrapServers = $"{broker.Host.KafkaEndpoints[0]}", TransactionalId = "ledger" };
        using IProducer<string, string?> producer = new ProducerBuilder<string, string?>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Eventually.Timeout);
        foreach ((string key, Action? end) in ((string, Action?)[])
            [("kept", producer.CommitTransaction), ("undone", producer.AbortTransaction), ("open", null)])
        {
            producer.BeginTransaction();
            await producer.ProduceAsync("ledger", new Message<string, string?> { Key = key, Value = key == "kept" ? null : "x" });
            end?.Invoke();
        }

        string[] expected = ["kept - committed -", "- - - commit", "undone x aborted -", "- - - abort", "open x pending -"];
        Assert.Equal(expected, (await Api.SearchAsync("ledger")).Records.Select(InShort));
        Assert.Equal(expected, (await Api.SearchAsync("ledger", "order=newest")).Records.Select(InShort).Reverse());
        for (int offset = 0; offset < 5; offset++)
            Assert.Equal(expected[offset], InShort(await Api.GetAsync($"topics/ledger/records/0/{offset}")));
        Assert.Contains("no record at offset 9", await Api.RefusedAsync(HttpStatusCode.NotFound, "GET", "topics/ledger/records/0/9"));

        static string InShort(JsonElement record) => record.Texts("key.text", "value.text", "transaction", "marker");
    }

    [Fact]
    public async Task A_record_is_downloaded_as_a_file_and_can_be_written_again_unchanged()
    {
        await broker.CreateAsync("again", partitions: 2);
        await broker.WriteAsync("again", new NewRecord(new byte[] { 0xff, 0 }, "<html>\r\n"u8.ToArray(), [new("h", null)], null));
        using HttpResponseMessage value = await Api.Http.GetAsync("topics/again/records/0/0/value");
        Assert.Equal(
            ("<html>\r\n", "application/octet-stream", "attachment", "nosniff"),
            (await value.Content.ReadAsStringAsync(), value.Content.Headers.ContentType!.MediaType,
                value.Content.Headers.ContentDisposition!.DispositionType, value.Headers.GetValues("X-Content-Type-Options").Single()));
        JsonElement whole = await Api.GetAsync("topics/again/records/0/0/record");
        Assert.Equal(
            "False -", (await Api.CallAsync("POST", "topics/again/records?partition=1&dry-run=true", whole)).Texts("isDone", "record"));
        Assert.Equal(
            "1 0", (await Api.CallAsync("POST", "topics/again/records?partition=1", whole)).Texts("record.partition", "record.offset"));
        string[] parts = ["keyBase64", "value", "headers", "timestamp"];
        Assert.Equal(whole.Texts(parts), (await Api.GetAsync("topics/again/records/1/0/record")).Texts(parts));
    }

    [Fact]
    public async Task A_search_beyond_the_limit_is_refused_until_another_one_ends()
    {
        await broker.CreateAsync("busy");
        using IDisposable first = await broker.Host.Console!.Api.Searches.TakeAsync(default);
        using (await broker.Host.Console.Api.Searches.TakeAsync(default))
            Assert.Contains(
                "chronik.console.searches = 2", await Api.RefusedAsync(HttpStatusCode.TooManyRequests, "GET", "topics/busy/records"));
        Assert.Equal("done", (await Api.SearchAsync("busy")).End.Text("ended"));
    }
}
