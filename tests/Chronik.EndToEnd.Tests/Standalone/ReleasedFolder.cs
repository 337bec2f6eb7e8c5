using System.Formats.Tar;
using ZstdSharp;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The data folders in Released, which the programs of earlier releases wrote.</summary>
internal static class ReleasedFolder
{
    /// <summary>The object store that some archives have beside the data folder.</summary>
    public static string StoreOf(BrokerProcess broker) => Path.Combine(Path.GetDirectoryName(broker.Data)!, "store");

    public static async Task StartAsync(BrokerProcess broker, string name)
    {
        await UnpackAsync(broker, name);
        await broker.StartAsync();
    }

    public static async Task UnpackAsync(BrokerProcess broker, string name)
    {
        await ExtractAsync(name, Path.GetDirectoryName(broker.Data)!);

        // The groups' offsets are as old as the release, and must not expire.
        broker.Arguments.AddRange(["--set", "chronik.groups.offsets-retention=3650d"]);
        if (Directory.Exists(StoreOf(broker))) broker.Arguments.AddRange(["--set", $"chronik.remote.store={StoreOf(broker)}"]);
    }

    /// <param name="parent">Gets the folder "data", and "store" if the archive has one.</param>
    public static async Task ExtractAsync(string name, string parent)
    {
        await using FileStream file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, "Released", $"{name}.tar.zst"));
        await using DecompressionStream archive = new(file);
        await TarFile.ExtractToDirectoryAsync(archive, parent, overwriteFiles: false);
    }
}
