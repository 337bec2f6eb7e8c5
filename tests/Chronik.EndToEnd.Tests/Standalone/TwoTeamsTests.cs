using System.Text;
using System.Text.RegularExpressions;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>On a node with the heap of the chart's pod, the team red reaches all limits at once, and the team blue keeps working.</summary>
[Trait("Tier", "2")]
public sealed class TwoTeamsTests : IAsyncLifetime
{
    private const int Many = 100_000;
    private const string HeapLimit = "DOTNET_GCHeapHardLimit";

    private static readonly string[] Validated = ["confluent.value.schema.validation=true", "chronik.schema.validation=payload"];

    private readonly BrokerProcess _broker = new() { HeapBytes = 768 << 20 };
    private Team _red = null!;
    private Team _blue = null!;
    private int _rounds;

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public async Task InitializeAsync()
    {
        (int loginPort, int registryPort) = (FreePort.Next(), FreePort.Next());
        string password = $"{_broker.Data}.password";
        await File.WriteAllTextAsync(password, Team.Password);
        _broker.Arguments.AddRange(
            "--kafka", $"SASL_PLAINTEXT://127.0.0.1:{loginPort}", "--registry", $"127.0.0.1:{registryPort}",
            "--set", "chronik.kafka.acls=on", "--set", "chronik.broker.allow.everyone.if.no.acl.found=true",
            "--set", "chronik.broker.super.users=User:admin", "--set", $"chronik.admin-password-file={password}");
        (_red, _blue) = (new Team("red", _broker, loginPort, registryPort), new Team("blue", _broker, loginPort, registryPort));
        await _broker.StartAsync();
        foreach (string user in (string[])["red", "blue"])
            await Shell.RunAsync(Shell.Chronik, "user", "create", user, "--password-file", password, "-b", _broker.Bootstrap);
        foreach (Team team in (Team[])[_red, _blue])
        {
            await team.CreateAsync("plain");
            await team.CreateAsync("prices", "key.index=on");
            await team.CreateAsync("events", "key.index=versions");
            await team.CreateAsync("checked", Validated);
        }

        await _red.CreateAsync("later", "schedule.target=red.plain", "schedule.delay.ms=86400000");
        await _blue.CreateAsync("later", "schedule.target=blue.prices");
    }

    public async Task DisposeAsync()
    {
        _red.Dispose();
        _blue.Dispose();
        await _broker.DisposeAsync();
    }

    [Fact]
    public async Task One_team_gets_refusals_while_the_other_works_and_the_node_restarts()
    {
        Func<Task>[] excesses = [ExpandAsync, FillIndexAsync, FillEventStoreAsync, FillScheduleAsync, FillRegistryAsync, CheckSlowlyAsync];
        Task red = Task.WhenAll(excesses.Select(Task.Run));
        while (await Task.WhenAny(red, Task.Delay(500)) != red) await WorkAsBlueAsync();
        await red;
        await Eventually.GetAsync(_blue.MetricsAsync, text => Regex.IsMatch(text, @"(?m)^chronik_key_indexes_blocked\S* 1\b"));
        await WorkAsBlueAsync();
        await KillAsync();

        await _broker.StartAsync();
        await WorkAsBlueAsync();
        Assert.Null(await _red.SendAsync("events", Batch(1, _ => "0-0", [1], version: 2)));
        await ShowsAsync(_red, "prices/keys/small", "tea");
        await WorkAsBlueAsync();
        await KillAsync();
    }

    private static byte[] Batch(int records, Func<int, string> key, byte[] value, int? version = null)
    {
        RecordBatchBuilder batch = new() { Compression = CompressionType.Zstd };
        KeyValuePair<string, byte[]?>[] headers = version is null ? [] : [new("chronik.version", Encoding.ASCII.GetBytes($"{version}"))];
        long now = NowMs;
        for (int i = 0; i < records; i++) batch.Add(now, Encoding.ASCII.GetBytes(key(i)), value, headers);
        return batch.Build();
    }

    private static Task<string> ShowsAsync(Team team, string path, string text) =>
        Eventually.GetAsync(() => team.GetAsync(path), answer => answer.Contains(text, StringComparison.Ordinal));

    private static async Task<string?> FirstRefusalAsync(Func<int, Task<string?>> attempt)
    {
        for (int round = 0; round < 100; round++)
            if (await attempt(round) is { } refusal) return refusal;
        return null;
    }

    private async Task KillAsync()
    {
        await _broker.SignalAsync("KILL");
        Assert.DoesNotMatch("OutOfMemory|Out of memory| stops: ", _broker.Log);
    }

    private async Task WorkAsBlueAsync()
    {
        string key = $"k{++_rounds}";
        byte[] batch = Batch(1, _ => key, [.. "rye"u8], version: 1);
        foreach (string topic in (string[])["plain", "events", "later"]) Assert.Null(await _blue.SendAsync(topic, batch));
        await ShowsAsync(_blue, "events/keys/k1", "rye");
        await ShowsAsync(_blue, $"prices/keys/{key}", "rye");
        string schema = await _blue.RegisterAsync("checked", new { type = "string", title = key });
        Assert.Null(await _blue.SendAsync("checked", Batch(1, _ => key, Team.WithSchema(schema, "\"rye\""))));
    }

    private async Task ExpandAsync()
    {
        byte[] oneRecord = Batch(1, _ => "huge", new byte[200_000_000]);
        Assert.Null(await _red.SendAsync("prices", Batch(1, _ => "small", [.. "tea"u8])));
        Assert.Null(await _red.SendAsync("prices", Batch(250, i => $"{i}", new byte[1_000_000])));
        Assert.Null(await _red.SendAsync("prices", oneRecord));
        await Task.WhenAll(Enumerable.Range(0, 6).Select(i => ShowsAsync(_red, $"prices/keys/{i}", "\"bytes\":1000000,")));
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => ShowsAsync(_red, "prices/keys/huge", "\"bytes\":200000000,")));
        Assert.Contains(HeapLimit, await _red.SendAsync("checked", oneRecord));
        Assert.Contains(HeapLimit, await _red.SendAsync("plain", Batch(1, _ => new string('k', 30_000_000), [])));
        Assert.Contains("max.message.bytes", await _red.SendAsync("later", oneRecord));
    }

    private async Task FillIndexAsync()
    {
        await _red.CreateAsync("clicks", "key.index=on");
        foreach (int round in Enumerable.Range(0, 30)) Assert.Null(await _red.SendAsync("clicks", Batch(Many, i => $"{round}-{i}", [])));
        await ShowsAsync(_red, "clicks/keys/0-0", "chronik.limits.key-index-memory");
    }

    private async Task FillEventStoreAsync() => Assert.Contains(
        "chronik.limits.key-index-memory",
        await FirstRefusalAsync(round => _red.SendAsync("events", Batch(Many / 2, i => $"{round}-{i}", [1], version: 1))));

    private async Task FillScheduleAsync() =>
        Assert.Contains("chronik.limits.schedule-memory", await FirstRefusalAsync(_ => _red.SendAsync("later", Batch(Many, _ => "", []))));

    private async Task FillRegistryAsync()
    {
        await _red.ConfigureAsync("checked", new { compatibility = "NONE" });
        foreach (int round in Enumerable.Range(0, 20))
        {
            Dictionary<string, object> properties = Enumerable.Range(100, 100).ToDictionary(
                i => $"f{i}", object (i) => new { pattern = $@"^[\w.+-]{{1,{64 + round}}}@[\w.-]{{1,{i}}}\.(com|org)$" });
            string json = $"{{{string.Join(',', properties.Keys.Select(name => $"\"{name}\":\"a@example.com\""))}}}";
            byte[] value = Team.WithSchema(await _red.RegisterAsync("checked", new { properties }), json);
            Assert.Null(await _red.SendAsync("checked", Batch(1, _ => "", value)));
        }

        string text = new('x', 1_000_000);
        Assert.Contains("chronik.limits.schema-memory", await FirstRefusalAsync(async round =>
        {
            string answer = await _red.RegisterAsync($"large{round}", new { title = $"{round}{text}" });
            return answer.Contains("error_code", StringComparison.Ordinal) ? answer : null;
        }));
        object config = new { defaultMetadata = new { properties = new { text } } };
        Assert.Contains("chronik.limits.schema-memory", await _red.ConfigureAsync("large0", config));
    }

    private async Task CheckSlowlyAsync()
    {
        await _red.CreateAsync("slow", Validated);
        Dictionary<string, object> definitions = Enumerable.Range(0, 40).ToDictionary(i => $"d{i}", i => Twice($"d{i + 1}"));
        definitions["d40"] = true;
        string schema = await _red.RegisterAsync("slow", new { definitions, allOf = new[] { Twice("d0") } });
        Assert.Contains("steps", await _red.SendAsync("slow", Batch(1, _ => "", Team.WithSchema(schema, "1".PadRight(50_000)))));

        static object Twice(string name) =>
            new { allOf = Enumerable.Repeat(new Dictionary<string, string> { ["$ref"] = $"#/definitions/{name}" }, 2) };
    }
}
