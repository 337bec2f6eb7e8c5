using System.Text;
using System.Text.Json;
using Chronik.Schemas;

namespace Chronik.Unit.Tests.Schemas.Registry;

/// <summary>The records of _schemas in a list, and their image.</summary>
internal sealed class RegistryLog
{
    public List<SchemaRecord> Records { get; private set; } = [];

    public List<string> Warnings { get; } = [];

    public RegistryImage Image { get; private set; } = RegistryImage.Empty;

    public SchemaCache Cache { get; } = new(SchemaParser.Parse, capacity: 64 << 20);

    /// <summary>An Avro record whose fields have no defaults.</summary>
    public static string Order(params string[] fields) =>
        JsonSerializer.Serialize(new { type = "record", name = "Order", fields = fields.Select(name => new { name, type = "int" }) });

    public static SchemaRequest Request(object body) =>
        SchemaRequest.Read(JsonSerializer.SerializeToElement(body is string schema ? new { schema } : body), normalizes: false);

    public static int CodeOf(Action refused) => Assert.Throws<RegistryException>(refused).Code;

    public T Write<T>(RegistryChange<T> change)
    {
        Records.AddRange(change.Records);
        Image = Image.Apply(change.Records, Warnings.Add);
        return change.Answer;
    }

    public void Write(string key, object? value) => Write(new RegistryChange<int>(
        [new SchemaRecord(Encoding.UTF8.GetBytes(key), value is null ? null : JsonSerializer.SerializeToUtf8Bytes(value))], 0));

    public void WriteSchema(string subject, int version, object value) =>
        Write($$"""{"keytype":"SCHEMA","subject":"{{subject}}","version":{{version}},"magic":1}""", value);

    public StoredSchema Register(string subject, object body) => Write(Registration.Register(Image, Cache, subject, Request(body)));

    public void Configure(string scope, object config) =>
        Write(ConfigRules.Set(Image, scope, ConfigRules.ReadRequest(JsonSerializer.SerializeToElement(config))));

    public void Delete(string subject, bool isPermanent = false) => Write(Deletion.DeleteSubject(Image, subject, isPermanent));

    public void Skip(int ids) => Image = Image.WithSkippedIds(ids);

    /// <summary>Keeps the last record of each key, drops the tombstones, and reads the rest again.</summary>
    public void CompactAndRestart()
    {
        IEnumerable<SchemaRecord> last = Enumerable.Reverse(Records).DistinctBy(one => Convert.ToHexString(one.Key));
        Records = [.. last.Where(one => one.Value is not null).Reverse()];
        Image = RegistryImage.Empty.Apply(Records, Warnings.Add).WithSkippedIds(Image.SkippedIds);
    }
}
