using Chronik.Cli;
using Chronik.Testing;

namespace Chronik.Client.Tests;

/// <summary>A restore keeps the topic's id, and each offset that a reader may have stays valid. Only the epoch shows a loss.</summary>
[Trait("Tier", "2")]
[Trait("Systems", "All")]
public sealed class BroadcastRestoreTests : IDisposable
{
    private readonly DirectoryInfo _store = Directory.CreateTempSubdirectory("broadcast-");
    private readonly int _port = FreePort.Next();

    private string Servers => $"127.0.0.1:{_port}";

    public void Dispose() => _store.Delete(recursive: true);

    [Fact]
    public async Task A_restore_stops_only_the_broadcast_whose_records_it_has_lost()
    {
        await using TestBroadcast<string> whole = new("whole"), cut = new("cut");
        await using (ChronikBroker old = await StartAsync())
        {
            foreach (string topic in (string[])["whole", "cut"])
            {
                await old.CreateTopicAsync(topic, 1, ("remote.storage.enable", "true"));
                await old.ProduceAsync(topic, null, "copied");
            }

            await RunAsync("cluster", "backup");
            await old.ProduceAsync("cut", null, "lost");
            await whole.StartAsync(Servers);
            await cut.StartAsync(Servers);
            Assert.Equal(("copied", "copied lost"), (await whole.CatchUpAsync(), await cut.CatchUpAsync()));
        }

        await using ChronikBroker restored = await StartAsync();
        await RunAsync("cluster", "restore", "--force");
        foreach (string topic in (string[])["whole", "cut"]) await restored.ProduceAsync(topic, null, "new");
        Assert.Contains("cut-0 has lost records before offset 2", await cut.AwaitFailureAsync());
        Assert.Equal("copied new", await whole.CatchUpAsync());
    }

    private Task<ChronikBroker> StartAsync() => ChronikBroker.StartAsync(options =>
    {
        options.Port = _port;
        options.Settings["chronik.remote.store"] = _store.FullName.WithSlashes();
    });

    private async Task RunAsync(params string[] command)
    {
        using StringWriter errors = new();
        using Terminal terminal = new(Stream.Null, Stream.Null, errors);
        Assert.True(await CommandTree.RunAsync([.. command, "-b", Servers], terminal, default) == 0, $"{errors}");
    }
}
