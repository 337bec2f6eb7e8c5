using System.Net;
using System.Text.Json;
using Chronik.Client;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

/// <summary>Working off dead letters with the console's API. The letters are those of a subscription.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class LetterTests(ConsoleBroker broker)
{
    [Fact]
    public async Task The_list_finds_old_letters_and_a_change_leaves_out_later_ones()
    {
        const string Path = "topics/bills-failed/dead-letters";
        await broker.CreateAsync("bills-failed", 2);
        await broker.WriteAsync("bills-failed", Enumerable.Range(0, 50).Select(i => Letter("bills", i, i < 3 ? "old" : "new", $"x{i}x")));
        Assert.Equal("49 48 more", await OffsetsAsync("limit=2"));
        Assert.Equal("2 1 0", await OffsetsAsync("limit=3&group=old"));
        Assert.Equal("7", await OffsetsAsync("limit=2&filter=x7x"));
        await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", $"{Path}/dismiss?ends=all", new { });
        await broker.Api.CallAsync("POST", $"{Path}/dismiss?group=new&ends=49,0", new { });
        Assert.Equal("49 2 1 0", await OffsetsAsync("limit=4"));
        Assert.Equal("49 48 more", await OffsetsAsync("limit=2&handled=true"));

        async Task<string> OffsetsAsync(string query)
        {
            JsonElement list = await broker.Api.GetAsync($"{Path}?{query}");
            string more = list.At("hasMore").GetBoolean() ? " more" : "";
            return string.Join(' ', list.Items("rows").Select(row => row.At("letter.offset"))) + more;
        }
    }

    internal static NewRecord Letter(string topic, int offset, string group, string value) => ConsoleBroker.Record(
        key: null, value, timestamp: null, ("chronik.topic", topic), ("chronik.partition", "0"), ("chronik.offset", $"{offset}"),
        ("chronik.group", group), ("chronik.error", $"IOException: no {value}"));
}
