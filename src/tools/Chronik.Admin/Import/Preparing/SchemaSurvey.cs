using Chronik.Client;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.Admin;

internal sealed record PlannedSubject(string Subject, int Versions);

/// <summary>Reads the source's topic _schemas as Chronik's registry will.</summary>
internal static class SchemaSurvey
{
    private const long CacheBytes = 32 << 20;

    /// <param name="note">Told of each record and schema that Chronik does not understand.</param>
    public static async Task<IReadOnlyList<PlannedSubject>> RunAsync(KafkaCluster source, Action<string> note)
    {
        long end = (await PartitionOffsets.ListAsync(source, TopicNames.Schemas, [0], PartitionOffsets.End))[0];
        PartitionReader<SchemaRecord> reader = new(source, TopicNames.Schemas, partition: 0, (_, in _, in record) =>
            new SchemaRecord(record.Key.ToArray(), record.IsValueNull ? null : record.Value.ToArray()));
        RegistryImage image = RegistryImage.Empty;
        await foreach (List<SchemaRecord> page in reader.ReadRangeAsync(0, end)) image = image.Apply(page, note);

        SchemaCache cache = new(SchemaParser.Parse, CacheBytes);
        StoredSchema[] schemas = [.. image.Contexts.SelectMany(context => image.InContext(context))];
        foreach (StoredSchema schema in schemas)
        {
            try
            {
                cache.Parse(image, schema);
            }
            catch (SchemaException e)
            {
                note($"version {schema.Version} of {schema.Subject} keeps its id, but Chronik cannot parse it: {e.Message}");
            }
        }

        return [.. schemas.CountBy(schema => schema.Subject).Select(one => new PlannedSubject(one.Key, one.Value))];
    }
}
