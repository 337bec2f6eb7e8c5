using System.Formats.Tar;
using ZstdSharp;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The data folders in Released, which the programs of earlier releases wrote.</summary>
internal static class ReleasedFolder
{
    public static async Task StartAsync(BrokerProcess broker, string name)
    {
        await using FileStream file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, "Released", $"{name}.tar.zst"));
        await using DecompressionStream archive = new(file);
        await TarFile.ExtractToDirectoryAsync(archive, Path.GetDirectoryName(broker.Data)!, overwriteFiles: false);

        // The groups' offsets are as old as the release, and must not expire.
        broker.Arguments.AddRange(["--set", "chronik.groups.offsets-retention=3650d"]);
        await broker.StartAsync();
    }
}
