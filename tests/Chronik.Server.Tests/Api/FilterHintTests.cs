using System.Text;
using Chronik.Admin;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Server.Tests.Api;

/// <summary>What a filter says when no record has matched.</summary>
public sealed class FilterHintTests
{
    private const string Order = """{"customer":{"id":4700,"name":"Anna Müller"},"items":[{"sku":7}],"value":{"a b":1},"paid":true}""";

    [Theory]
    [InlineData("custmer.id = 4700", "no record has a field `custmer.id`; did you mean `customer.id`?", "customer.id = 4700")]
    [InlineData("paid=true Customer.Id>1", "did you mean `customer.id`?", "paid=true customer.id>1")]
    [InlineData("sku = 7", "did you mean `items.sku`?", "items.sku = 7")]
    [InlineData("items[3].sku = 7", "no record has a field `items[3].sku`", "items.sku = 7")]
    [InlineData("value.value.a_b = 1", "did you mean", "value.value[\"a b\"] = 1")]
    [InlineData("header.Source = web", "no record has a header `header.Source`", "header.source = web")]
    [InlineData("source = web", "did you mean `header.source`?", "header.source = web")]
    [InlineData("warehouse = 1", "some that exist: `customer`, `customer.id`", null)]
    [InlineData("key.warehouse = 1", "only JSON and MessagePack have fields", null)]
    [InlineData("customer = anna", "`customer` is an object", "customer ~ anna")]
    [InlineData("customer = 5", "`customer` is an object; some of its fields: `customer.id`, `customer.name`", null)]
    [InlineData("customer.id: 4700", "`:` does not compare", "customer.id = 4700")]
    [InlineData("customer.name = Anna Müller", "needs quotes", "customer.name = \"Anna Müller\"")]
    [InlineData("(customer.name: Anna Müller) paid = true", "needs quotes", "(customer.name = \"Anna Müller\") paid = true")]
    [InlineData("customer.name = \"anna müller\"", "upper from lower case", "customer.name ~ \"anna müller\"")]
    [InlineData("customer.id = 47", null, null)]
    [InlineData("customer.name = Carlos Ruiz", null, null)]
    [InlineData("custmer.id = 1 or paid = true", null, null)]
    [InlineData("custmer.id != 1 paid = false", null, null)]
    public void A_filter_that_finds_nothing_says_why(string filter, string? reason, string? better)
    {
        ExplainedFilter search = new(filter);
        Read(search, Batch(Order));
        FilterHint? hint = search.Explain(hasReadAll: true);
        Assert.Equal(better, hint?.Filter);
        if (reason is null) Assert.Null(hint);
        else Assert.Contains(reason, hint?.Text, StringComparison.Ordinal);
        if (better is not null) Assert.Equal(1, Read(new ExplainedFilter(better), Batch(Order)));
    }

    [Fact]
    public void One_record_among_many_names_is_enough_for_a_field_to_exist()
    {
        ExplainedFilter search = new("rare = 1");
        Read(search, Batch([.. Enumerable.Range(0, 1000).Select(n => $$"""{"field{{n}}":1}""")]));
        Assert.StartsWith("no record that was read has", search.Explain(hasReadAll: false)!.Text, StringComparison.Ordinal);
        Read(search, Batch("""{"rare":2}"""));
        Assert.Null(search.Explain(hasReadAll: true));
    }

    [Fact]
    public void Looking_for_the_reason_allocates_nothing_for_a_record()
    {
        ExplainedFilter search = new("custmer.name = Anna Müller or header.none = x");
        byte[] batch = Batch([.. Enumerable.Repeat(Order, 500)]);
        Read(search, batch);
        long before = GC.GetAllocatedBytesForCurrentThread();
        Read(search, batch);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 500);
    }

    private static byte[] Batch(params string[] values)
    {
        RecordBatchBuilder batch = new();
        foreach (string value in values)
            batch.Add(0, "k"u8.ToArray(), Encoding.UTF8.GetBytes(value), KeyValuePair.Create("source", (byte[]?)[.. "web"u8]));
        return batch.Build();
    }

    private static int Read(ExplainedFilter filter, byte[] batch)
    {
        int found = 0;
        foreach (RecordView record in new RecordBatchView(batch).Records()) found += filter.Matches(record) ? 1 : 0;
        return found;
    }
}
