using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Compression;

namespace Chronik.Admin;

/// <summary>
/// Writes the records of dead letters, and sets <c>IsWritten</c> or <c>Refusal</c> in each letter's parcel. If the broker refuses a batch,
/// writes its records one by one to find those that are at fault.
/// </summary>
internal sealed class ParcelWriter(KafkaCluster cluster)
{
    private readonly Dictionary<string, Producer> _producers = [];

    /// <summary>After a failure: the number of records for which it is unknown whether they were written.</summary>
    public int RecordsInDoubt => _producers.Values.Sum(producer => producer.RecordsInDoubt);

    /// <param name="parcels">All for one partition.</param>
    /// <exception cref="ClientException">The broker does not answer, or it is unknown whether records are written.</exception>
    public async Task WriteAsync(Parcel[] parcels)
    {
        if (parcels.Length == 0) return;
        try
        {
            await WriteTogetherAsync(parcels[0].Origin, parcels);
        }
        catch (ClientException e) when (!e.IsTemporary && RecordsInDoubt == 0)
        {
            _producers.Remove(parcels[0].Origin.Topic); // A producer cannot be used after a failure.
            Parcel[] rest = [.. parcels.Where(parcel => !parcel.IsWritten)];
            bool isFinal = rest.Length == 1 || e.Error is KafkaError.TopicAuthorizationFailed or KafkaError.ClusterAuthorizationFailed;
            foreach (Parcel parcel in rest)
            {
                if (isFinal) parcel.Refusal = e.Message;
                else await WriteAsync([parcel]);
            }
        }
    }

    private async Task WriteTogetherAsync(LetterOrigin origin, Parcel[] parcels)
    {
        if (!_producers.TryGetValue(origin.Topic, out Producer? producer))
        {
            producer = await Producer.OpenAsync(cluster, await cluster.TopicAsync(origin.Topic), CompressionType.None);
            _producers[origin.Topic] = producer;
        }

        long writtenBefore = producer.Written;
        try
        {
            foreach (Parcel parcel in parcels) await producer.AddAsync(parcel.Record, origin.Partition);
            await producer.FlushAsync();
        }
        finally
        {
            foreach (Parcel parcel in parcels.Take((int)(producer.Written - writtenBefore))) parcel.IsWritten = true;
        }
    }
}
