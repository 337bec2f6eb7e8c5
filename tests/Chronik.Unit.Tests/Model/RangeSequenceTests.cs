namespace Chronik.Model.Tests;

public sealed class RangeSequenceTests
{
    [Fact]
    public void It_behaves_like_a_list_through_random_changes()
    {
        Random random = new(1);
        List<RemoteRange> list = [];
        RangeSequence sequence = RangeSequence.Empty;
        for (int step = 0; step < 1_000; step++)
        {
            int from = random.Next(3) == 0 ? random.Next(list.Count + 1) : list.Count;
            int to = random.Next(from, Math.Min(from + 70, list.Count) + 1);
            RemoteRange[] others = to > from ? [list[to - 1] with { First = list[from].First, Number = step + 1, JoinedIn = 3 }] : [];
            if (from == list.Count) others = [.. Following(list.LastOrDefault().Next, random).Take(random.Next(40))];
            if (random.Next(50) == 0) (from, others) = (0, []);
            list.RemoveRange(from, to - from);
            list.InsertRange(from, others);
            sequence = sequence.Replace(from, to, others);

            Assert.True(list.SequenceEqual(sequence) && list.Count == sequence.Count, $"step {step}");
            int index = random.Next(list.Count);
            if (list.Count > 0) Assert.Equal((list[index], index), (sequence[index], sequence.IndexOf(list[index])));
            Assert.Equal(list.Count, sequence.IndexOfFirstAfter(list.LastOrDefault().Next));
        }

        Assert.Equal(list, RangeSequence.Unpack(sequence.Pack()));
    }

    [Fact]
    public void The_stored_format_stays()
    {
        RemoteRange[] ranges =
        [
            new(new(5), new(6), new(1), new(0), Bytes: 70, MaxTimestamp: 1_000),
            new(new(6), new(70), new(2), new(5), Bytes: 1, MaxTimestamp: 999) { Number = 3, TransactionsTo = new(69), JoinedIn = 4 },
        ];
        byte[] packed = Convert.FromHexString("03028C01D00F0A02" + "3E80010201020A060208");

        Assert.Equal(packed, RangeSequence.Of(ranges).Pack());
        Assert.Equal(ranges, RangeSequence.Unpack(packed));
        Assert.Throws<InvalidDataException>(() => RangeSequence.Unpack(packed.AsSpan(..^1)));
    }

    private static IEnumerable<RemoteRange> Following(KafkaOffset next, Random random)
    {
        while (true)
        {
            KafkaOffset first = next + (random.Next(10) == 0 ? random.Next() : 0);
            next = first + random.Next(1, 1_000);
            long maxTimestamp = random.Next(10) == 0 ? long.MaxValue : random.NextInt64();
            yield return new(first, next, new(random.Next(3)), new(random.Next(3)), random.Next(), maxTimestamp)
            {
                TransactionsTo = random.Next(4) == 0 ? next : KafkaOffset.Zero,
            };
        }
    }
}
