using System.Runtime.CompilerServices;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Journal;

/// <summary>The key or the tag of all records that a scan wants.</summary>
internal sealed record Interest(byte[] Bytes, bool IsTag);

/// <summary>May replace the items of one page of a scan, before the scan passes them on.</summary>
internal delegate Task PageEditor<T>(List<T> page);

/// <summary>Reads a topic in its order: through the broker's indexes where they help, and else by fetching it.</summary>
internal static class TopicScans
{
    /// <summary>
    /// Reads from an offset. A live scan catches up alone, and then gets new records from the topic's shared LiveReader. That reader drops
    /// a scan that is too slow, which then catches up alone again.
    /// </summary>
    /// <param name="from">Null for the topic's first remaining record. A scan from an offset fails if that offset was deleted.</param>
    /// <param name="isLive">True to wait for new records; false to end at the log's current end.</param>
    /// <param name="interest">Null if <paramref name="select"/> may want any record.</param>
    public static async IAsyncEnumerable<T> ScanAsync<T>(
        this JournalTopic topic, long? from, bool isLive, RecordSelector<T> select, Interest? interest = null, PageEditor<T>? edit = null,
        [EnumeratorCancellation] CancellationToken cancel = default)
        where T : class
    {
        long next = from ?? 0;
        for (bool mayStartLater = from is null; ; mayStartLater = false)
        {
            long end = await topic.ReadEndOffsetAsync();
            if (isLive && next > end) throw TopicClient.OutOfRange(topic.Name, next);
            using LiveReader.Listener? live = isLive ? topic.Live.Join(interest?.Bytes, end) : null;
            await foreach (T item in topic.RangeAsync(next, live?.From ?? end, mayStartLater, select, interest, edit, cancel))
                yield return item;
            if (live is null) yield break;
            while (await live.NextAsync(cancel) is { } fetched)
            {
                (List<T> items, next) = TopicClient.Select(fetched with { From = Math.Max(next, fetched.From) }, long.MaxValue, select);
                if (edit is not null) await edit(items);
                foreach (T item in items) yield return item;
            }

            next = Math.Max(next, live.DroppedAt!.Value);
        }
    }

    /// <summary>Passes each key at least once. <paramref name="select"/> may look only at a record's key.</summary>
    public static async IAsyncEnumerable<string> KeysAsync(
        this JournalTopic topic, bool isLive, RecordSelector<string> select, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        long end = await topic.ReadEndOffsetAsync();
        // The index lists the existing keys, and a scan only adds new ones.
        long? next = 0;
        while (next is { } from)
        {
            KeyPage page = await topic.ReadAsync(KeyQueryKind.AllKeys, [], from);
            foreach (string key in page.Select(long.MaxValue, select)) yield return key;
            next = page.Next;
        }

        if (!isLive) yield break;
        await foreach (string key in topic.ScanAsync(end, isLive, select, cancel: cancel)) yield return key;
    }

    /// <summary>Reads up to, but without, <paramref name="end"/>. Opens a connection of its own only if it must fetch.</summary>
    /// <param name="mayStartLater">True to skip records that were deleted before the first read. A later gap always fails.</param>
    public static async IAsyncEnumerable<T> RangeAsync<T>(
        this JournalTopic topic, long from, long end, bool mayStartLater, RecordSelector<T> select, Interest? interest, PageEditor<T>? edit,
        [EnumeratorCancellation] CancellationToken cancel)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(topic.StopToken, cancel);
        using TopicClient client = topic.NewClient(ended.Token);
        while (from < end)
        {
            KeyPage? page = interest is not null
                ? await topic.ReadAsync(interest.IsTag ? KeyQueryKind.Header : KeyQueryKind.Records, interest.Bytes, from)
                : null;
            // The index has answered up to the start of its next page, or else up to its end. If that is no progress, fetch instead.
            long indexedTo = page?.Next ?? page?.End ?? from;
            List<T> items;
            if (page is not null && indexedTo > from)
            {
                items = page.Select(end, select);
                from = indexedTo;
            }
            else
            {
                try
                {
                    (items, from) = TopicClient.Select(await client.FetchAsync(from), end, select);
                }
                catch (ChronikJournalException e) when (mayStartLater && e.TopicStart is { } start)
                {
                    from = start;
                    continue;
                }
            }

            mayStartLater = false;
            if (edit is not null) await edit(items);
            foreach (T item in items) yield return item;
        }
    }

    /// <summary>True if an operator has deleted the topic's first records, or all of them.</summary>
    public static async Task<bool> IsTruncatedAsync(this JournalTopic topic)
    {
        try
        {
            // The selector accepts any record, so the scan ends at the first one.
            await topic.ScanAsync(from: 0, isLive: false, (in _) => topic).AnyAsync();
            return false;
        }
        catch (ChronikJournalException e) when (e.TopicStart is not null)
        {
            return true;
        }
    }

    /// <summary>The wanted records of a page, before an offset.</summary>
    public static List<T> Select<T>(this KeyPage page, long end, RecordSelector<T> select)
    {
        List<T> items = [];
        page.ForEach((in record) =>
        {
            if (record.Offset.Value < end && select(record) is { } item) items.Add(item);
        });
        return items;
    }
}
