namespace Chronik.Schemas;

/// <summary>One reason why a schema cannot read the data of another one.</summary>
/// <param name="Rule">The rule's name, which is the one that Confluent's registry uses: READER_FIELD_MISSING_DEFAULT_VALUE.</param>
/// <param name="Path">The field, by names: Order.customer.id.</param>
/// <param name="Problem">A sentence.</param>
/// <param name="Advice">A sentence that says how to change the new schema.</param>
internal sealed record Incompatibility(string Rule, string Path, string Problem, string Advice)
{
    public override string ToString() => $"{Path}: {Problem} {Advice} ({Rule})";
}

/// <summary>The direction and the policy of a compatibility check.</summary>
/// <param name="IsReaderNew">True for a backward check, in which the new schema reads old data.</param>
/// <param name="IsLenient">For JSON Schema: open objects may gain optional properties, and closed ones may lose them.</param>
internal readonly record struct Comparison(bool IsReaderNew, bool IsLenient = false)
{
    public string Reader => IsReaderNew ? "the new schema" : "the old schema";

    public string Writer => IsReaderNew ? "the old schema" : "the new schema";
}
