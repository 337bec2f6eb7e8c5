using System.CommandLine;

namespace Chronik.Cli;

/// <summary>The options that name one record by its partition and offset.</summary>
internal sealed class PlaceOptions
{
    public Option<int?> Partition { get; } = new("--partition", "-p") { Description = "Only in this partition" };

    public Option<long?> Offset { get; } = new("--offset", "-o") { Description = "The one at this offset; needs --partition" };

    /// <summary>Null without --offset.</summary>
    public (int Partition, long Offset)? PlaceOf(Session session) => (session.Get(Partition), session.Get(Offset)) switch
    {
        (_, null) => null,
        (_, < 0) => throw CommandException.Usage("--offset: offsets begin at 0"),
        (null, _) => throw CommandException.Usage("--offset needs --partition"),
        (int partition, long offset) => (partition, offset),
    };
}
