using System.Runtime.CompilerServices;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>Reads the records of a key as the application's values. Thread-safe.</summary>
internal sealed class KeyValues(KeyReaderPool readers, ClientValues values)
{
    public async Task<Versioned<T>?> GetAsync<T>(string topic, string key, CancellationToken cancel)
    {
        byte[] bytes = RecordText.BytesOf(key);
        KeyPage page = await readers.ReadAsync(topic, reader => reader.LastAsync(bytes), cancel).ConfigureAwait(false);
        if (RecordsOf(page) is [.., { Record: { Value: not null } last }]) return Deserialize<T>(topic, last, page.Version);

        // A key whose values were erased keeps its version, which the next write must expect.
        return page.Version == 0 ? null : new(default, page.Version, hasValue: false);
    }

    /// <summary>Holds no connection between pages, because the caller may read other keys meanwhile.</summary>
    public async IAsyncEnumerable<Versioned<T>> GetHistoryAsync<T>(
        string topic, string key, long fromVersion, [EnumeratorCancellation] CancellationToken cancel)
    {
        byte[] bytes = RecordText.BytesOf(key);
        (int, long)? place = null;
        do
        {
            (KeyPage page, place) = await readers.ReadAsync(topic, ReadPageAsync, cancel).ConfigureAwait(false);
            foreach ((ReadRecord record, long version) in RecordsOf(page)) yield return Deserialize<T>(topic, record, version);
        }
        while (place is not null);

        async Task<(KeyPage, (int, long)?)> ReadPageAsync(KeyReader reader)
        {
            KeyPage page = await reader.HistoryAsync(bytes, fromVersion, place).FirstAsync(CancellationToken.None);
            return (page, reader.PlaceAfter(bytes, page));
        }
    }

    private static List<(ReadRecord Record, long Version)> RecordsOf(KeyPage page)
    {
        List<(ReadRecord, long)> records = [];
        page.ForEach((in record) => records.Add((ReadRecord.Of(page.Partition, record), Math.Max(0, VersionHeader.Read(record)))));
        return records;
    }

    private Versioned<T> Deserialize<T>(string topic, ReadRecord record, long version)
    {
        try
        {
            bool hasValue = values.TryRead(record.Value, out T? value);
            return new(value, version, hasValue) { Headers = TextHeaders.ReadAll(record.Headers), Timestamp = record.Time };
        }
        catch (Exception e)
        {
            throw new ChronikException($"{topic}-{record.Partition}: offset {record.Offset} cannot be read as {typeof(T)}: {e.Message}", e)
            {
                IsTransient = ValueFormat.MayBeTemporary(e),
            };
        }
    }
}
