using System.Globalization;
using Chronik.Broker.Backup;
using Chronik.Http;

namespace Chronik.WebConsole;

/// <summary>Reads the parameters of /cluster/backup/topics/NAME/restore.</summary>
internal static class TopicRestoreQuery
{
    public static RouteInput Input { get; } = new() { Parameters = ["as", "id", "until", "until-offset"] };

    /// <exception cref="FormatException">A parameter is missing or wrong.</exception>
    public static TopicRestoreRequest Read(string topic, IQueryCollection query)
    {
        if (query["as"] is not [{ Length: > 0 } name]) throw new FormatException("as names the new topic");
        return new TopicRestoreRequest(topic, name)
        {
            Id = query.ContainsKey("id") ? IdOf($"{query["id"]}") : null,
            Until = query.ContainsKey("until") ? TimeOf($"{query["until"]}") : null,
            UntilOffsets = query.ContainsKey("until-offset") ? OffsetsOf($"{query["until-offset"]}") : [],
        };
    }

    private static Guid IdOf(string text) => Guid.TryParse(text, out Guid id)
        ? id
        : throw new FormatException($"{text} is not the id of a topic, as 'chronik topic backups' shows it");

    private static DateTimeOffset TimeOf(string text) => NumberOf(text) is { } ms && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
        ? DateTimeOffset.FromUnixTimeMilliseconds(ms)
        : throw new FormatException($"until={text} is not a time in milliseconds since 1970");

    private static Dictionary<int, long> OffsetsOf(string text)
    {
        Dictionary<int, long> offsets = [];
        foreach (string pair in text.Split(','))
        {
            if (Array.ConvertAll(pair.Split(':'), NumberOf) is not [long partition and <= int.MaxValue, long offset])
                throw new FormatException($"until-offset: {pair} is not PARTITION:OFFSET");
            if (!offsets.TryAdd((int)partition, offset)) throw new FormatException($"until-offset names partition {partition} twice");
        }

        return offsets;
    }

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
