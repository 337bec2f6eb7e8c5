using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Chronik.Architecture.Tests;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

/// <summary>The files of the console, and the data below /page.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class PageTests(ConsoleBroker broker)
{
    private const string Web = "src/tools/Chronik.WebConsole/Web";

    [Fact]
    public async Task The_page_loads_only_from_the_node_and_runs_no_other_scripts()
    {
        HttpClient client = broker.Api.Http;
        foreach (string path in Repository.Files(Web).Select(file => $"page/{Path.GetFileName(file)}").Concat(["", "page/console.js"]))
        {
            using HttpResponseMessage response = await client.GetAsync($"/{path}");
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            string policy = Assert.Single(response.Headers.GetValues("Content-Security-Policy"));
            Assert.StartsWith("default-src 'none'; script-src 'self'", policy, StringComparison.Ordinal);
            Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);

            string text = await response.Content.ReadAsStringAsync();
            Assert.DoesNotMatch("""https?://(?!www\.w3\.org/2000/svg)|['"`]/(api|page)""", text);
            Assert.DoesNotMatch("(?i)innerHTML|outerHTML|insertAdjacentHTML|document\\.write|eval\\(|style=\"", text);
        }

        Assert.Equal(HttpStatusCode.MethodNotAllowed, (await client.PostAsync("/", null)).StatusCode);
        foreach (string path in (string[])["/page/../secret", "/page/none", "/page/reference.conf"])
            Assert.Equal(HttpStatusCode.NotFound, (await client.GetAsync(path)).StatusCode);
    }

    [Fact]
    public async Task Files_are_compressed_and_a_browser_loads_them_once()
    {
        long bytes = 0;
        string html = await broker.Api.Http.GetStringAsync("/");
        foreach (string path in Regex.Matches(html, "\"(page/[^\"]*)\"").Select(link => $"/{link.Groups[1].Value}"))
        {
            using HttpResponseMessage first = await broker.Api.SendAsync("GET", path, null, ("Accept-Encoding", "gzip"));
            Assert.Equal(["gzip"], first.Content.Headers.ContentEncoding);
            bytes += first.Content.Headers.ContentLength!.Value;
            using HttpResponseMessage again = await broker.Api.SendAsync("GET", path, null, ("If-None-Match", $"{first.Headers.ETag}"));
            Assert.Equal(HttpStatusCode.NotModified, again.StatusCode);
        }

        Assert.InRange(bytes, 20_000, 80_000); // The rest of 100 KB is for headers and data.
    }

    [Fact]
    public async Task Thousands_of_partitions_are_shown_page_by_page()
    {
        await broker.CreateAsync("many", partitions: 300);
        (int total, List<string>? names) = await PartitionsAsync("filter=many&limit=1000000");
        Assert.Equal((300, 200), (total, names.Count));
        (total, names) = await PartitionsAsync("filter=many&offset=290&limit=50");
        Assert.Equal((300, "many-290", 10), (total, names[0], names.Count));
        (total, names) = await PartitionsAsync("filter=ny-29&limit=50");
        Assert.Equal((11, "many-29", "many-290"), (total, names[0], names[1]));
        (total, names) = await PartitionsAsync("order=size&filter=%3Cb%3E");
        Assert.Equal((0, 0), (total, names.Count));
        await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "GET", "partitions?limit=nonsense");
        await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "GET", "partitions?offset=-5");
        (total, names) = await PartitionsAsync("filter=many&order=lag&limit=20");
        Assert.Equal((300, 20), (total, names.Count));
        await Eventually.TrueAsync(async () => (await PartitionsAsync("problems=true")).Total == 0);

        async Task<(int Total, List<string> Names)> PartitionsAsync(string query)
        {
            JsonElement answer = await broker.Api.GetAsync("partitions?" + query);
            return (answer.GetProperty("total").GetInt32(), [.. answer.GetProperty("rows").EnumerateArray()
                .Select(row => $"{row.GetProperty("topic").GetString()}-{row.GetProperty("partition").GetInt32()}")]);
        }
    }

    [Fact]
    public async Task Partitions_of_internal_topics_are_shown_when_asked_for()
    {
        await broker.CreateAsync("with_offsets", partitions: 2);
        await broker.CommitAsync("creates-the-internal-topic", "with_offsets", 0);
        foreach (string order in (string[])["", "size", "lag"])
        {
            JsonElement folded = await broker.Api.GetAsync($"partitions?filter=_offsets&order={order}");
            Assert.Equal((2, 4), (folded.GetProperty("total").GetInt32(), folded.GetProperty("hidden").GetInt32()));
            Assert.Equal(2, folded.GetProperty("rows").GetArrayLength());
            JsonElement declined = await broker.Api.GetAsync($"partitions?filter=_offsets&internal=false&order={order}");
            Assert.Equal(2, declined.GetProperty("total").GetInt32());
            JsonElement whole = await broker.Api.GetAsync($"partitions?filter=_offsets&internal=true&order={order}");
            Assert.Equal((6, 0), (whole.GetProperty("total").GetInt32(), whole.GetProperty("hidden").GetInt32()));
        }
    }
}
