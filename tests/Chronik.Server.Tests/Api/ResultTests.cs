using System.Net;
using System.Text;
using System.Text.Json;
using Chronik.Admin;
using Chronik.WebConsole;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Api;

/// <summary>The results of a search: hits, columns, hints and exports.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class ResultTests(ConsoleBroker broker)
{
    private ApiClient Api => broker.Api;

    [Fact]
    public async Task Hits_are_marked_and_fields_become_columns()
    {
        await broker.CreateAsync("hits");
        const string Value = """{"city":"Köln","n":5,"id":9007199254740993,"items":[{"n":5},{"n":7}]}""";
        await broker.WriteAsync("hits", Record("köln-1", Value, null, ("source", "web")));
        string filter = $"filter={Uri.EscapeDataString("items.n > 6 KÖLN header.source = web not n = 9")}";
        (JsonElement[] records, JsonElement end) = await Api.SearchAsync("hits", $"{filter}&columns=id,$.n,none");
        Assert.Equal(["items.n", "header.source", "n", "id", "none"], end.Items("columns").Select(name => name.GetString()));
        JsonElement fields = records[0].At("fields");
        Assert.Equal("9007199254740993 5 -", fields.Texts("id.text", "n.text", "none"));
        Assert.Equal(("[5, 7]", "7"), (fields.GetProperty("items.n").Text("text"), Hits(fields.GetProperty("items.n"))));
        foreach (JsonElement record in (JsonElement[])[records[0], await Api.GetAsync($"topics/hits/records/0/0?{filter}")])
            Assert.Equal(["köln", "Köln 7", "web"], ((string[])["key", "value", "headers.0.value"]).Select(part => Hits(record.At(part))));
        Assert.Equal(
            "no record has a field `cty`; did you mean `city`? city=Köln",
            (await Api.SearchAsync("hits", "filter=cty=Köln")).End.Texts("hint.text", "hint.filter"));
        Assert.Contains("is not a field", await Api.RefusedAsync(HttpStatusCode.BadRequest, "GET", "topics/hits/records?columns=a..b"));

        static string Hits(JsonElement shown) => string.Join(
            ' ', shown.Items("hits").Select(hit => shown.Text("text")![hit.At("start").GetInt32()..hit.At("end").GetInt32()]));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task An_export_has_all_results_in_full_or_says_that_it_is_incomplete()
    {
        await broker.CreateAsync("exported", partitions: 2);
        string large = $$"""{"n":1,"pad":"{{new string('x', 100_000)}}"}""";
        await broker.WriteAsync("exported", [Record("large", large), .. Enumerable.Repeat(Record(null, """{"n":1}"""), 5000)]);
        await WriteAsync(broker.Host, "exported", 1, Record("other", """{"n":2}"""));
        string[] lines = await LinesAsync("filter=n=1");
        Assert.Equal(5001, lines.Length);
        Assert.Equal(large, Encoding.UTF8.GetString(RecordJson.Read(JsonElement.Parse(lines[0])).Value!.Value.Span));

        for (int i = 0; i < 4; i++) await broker.WriteAsync("exported", Record(null, new string('y', 600_000)));
        JsonElement last = JsonElement.Parse((await LinesAsync("filter=n=1"))[^1]);
        Assert.Contains("chronik.console.search-bytes = 1 MiB", last.Text("incomplete"), StringComparison.Ordinal);
        Assert.Throws<JsonException>(() => RecordJson.Read(last));
        Assert.StartsWith("INCOMPLETE,", (await LinesAsync("filter=n=1&format=csv"))[^1], StringComparison.Ordinal);

        async Task<string[]> LinesAsync(string query) =>
            (await Api.Http.GetStringAsync($"topics/exported/export?{query}")).TrimEnd().Split('\n');
    }

    [Fact]
    public async Task CSV_keeps_umlauts_and_long_numbers()
    {
        await broker.CreateAsync("sheet", 1, ("retention.ms", "-1"));
        await broker.WriteAsync("sheet", Record("0042", """{"a":"Mü\nller","b":-1.5,"c":9007199254740993}""", 0, ("h", "v")));
        byte[] file = await Api.Http.GetByteArrayAsync("topics/sheet/export?format=csv&columns=a,b,c,d");
        Assert.Equal(
            "\uFEFFpartition,offset,time,key,\"a\",\"b\",\"c\",\"d\",value,headers,transaction\r\n"
            + "0,0,1970-01-01T00:00:00.000Z,\"'0042\",\"Mü\nller\",-1.5,\"'9007199254740993\",,"
            + "\"{\"\"a\"\": \"\"Mü\\nller\"\", \"\"b\"\": -1.5, \"\"c\"\": 9007199254740993}\",\"h=v\",\r\n",
            Encoding.UTF8.GetString(file));
    }

    [Fact]
    public void Text_that_a_spreadsheet_would_change_gets_an_apostrophe()
    {
        string[] changed = ["=1+1", " @x", "+49 30", "-x", "\tx", "'x", "007", "1E5", "1-2", "MARCH1", "12:30 pm", "5 €", "TRUE", "#N/A"];
        foreach (string text in changed) Assert.Equal($"\"'{text}\"", CsvExport.Text(text));
        string[] kept = ["", "Müller", "order-17", "May", "a=b", "2 cups"];
        foreach (string text in kept) Assert.Equal($"\"{text}\"", CsvExport.Text(text));
    }

    [Theory]
    [InlineData("tea;=1+1;x", "tea;'=1+1;x")]
    [InlineData("tea; \"@x", "tea;' \"\"@x")]
    [InlineData("tea\r\n+x\t-y", "tea\r\n'+x\t'-y")]
    public void No_formula_begins_where_another_separator_would_split_a_cell(string text, string written) =>
        Assert.Equal($"\"{written}\"", CsvExport.Text(text));

    [Fact]
    public async Task The_review_warns_of_JSON_that_is_cut_off_or_broken()
    {
        await broker.CreateAsync("reviewed");
        foreach ((string value, string? warning) in ((string, string?)[])
            [
                ("{\"a\": \"te", "cut off"), ("[{\"a\":1}", "cut off"), ("[1, 2", "cut off"), ("{\n a: 1}", "broken in line 2 at byte 2"),
                ("{} {}", "broken"), (" {\"a\": [1]}\n", null), ("[ERROR] no tea", null), ("[2026-12-24] tea", null), ("tea", null),
            ])
        {
            string? said = (await Api.CallAsync("POST", "topics/reviewed/records?dry-run=true", new { value })).Text("warnings.0");
            Assert.True(warning is null ? said is null : said?.Contains(warning, StringComparison.Ordinal), $"{value}: {said}");
        }
    }
}
