using Chronik.Protocol.RecordBatches;

namespace Chronik.Protocol.Tests;

public sealed class RepeatedOffsetDeltaTests
{
    [Fact]
    public void An_import_is_refused_with_the_cause_and_the_offset_at_which_it_could_go_on()
    {
        byte[] batch = new RecordBatchBuilder { BaseOffset = new(10) }.Add(1, null, [1]).Add(1, null, [2]).Build();
        batch[^5] = 0; // The second record's offset delta. Its key, value and headers follow.
        RecordBatchStamp.RenewCrc(batch);
        Assert.Matches(
            "record 1 has the offset delta 0. Its producer .* before offset 12, and run again",
            RecordBatchValidator.WhyNotImportable(batch, out _));
    }
}
