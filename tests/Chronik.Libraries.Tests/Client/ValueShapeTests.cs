using System.Collections;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Text.Json;

namespace Chronik.Client.Tests;

/// <summary>Nests many shapes of types at random. Each value comes back equal, or is refused with the name of a member.</summary>
public sealed class ValueShapeTests
{
    private static readonly object[] OrdinaryLeaves =
    [
        25, -1.5, 25.10m, "tea \u00e4 \ud83c\udf75 \uFFFD", DayOfWeek.Friday, new Guid(25, 0, 0, new byte[8]), new byte[] { 0, 255 },
        new DateTime(2025, 1, 1, 0, 0, 0, DateTimeKind.Utc), new Animal { Legs = 2 }, new Horse { Legs = 4, Speed = 25 }, new Circle(25),
    ];

    private static readonly object[] OddLeaves = [double.NaN, "\ud83c", new Tamed<int> { Legs = 4, Owner = 25 }];

    private static readonly MethodInfo[] Ordinary = ShapesOf(typeof(OrdinaryShapes));
    private static readonly MethodInfo[] Odd = ShapesOf(typeof(OddShapes));

    private readonly ValueFormat _format = new(json: null);

    [Fact]
    public void A_value_arrives_whole_or_is_refused()
    {
        Random random = new(7);
        int refused = 0;
        MethodInfo[] all = [.. Ordinary, .. Odd];
        for (int i = 0; i < 3 * all.Length; i++)
        {
            bool hasOddLeaf = random.Next(8) == 0;
            object value = random.GetItems(hasOddLeaf ? OddLeaves : OrdinaryLeaves, 1)[0];
            Type type = value is Animal ? typeof(Animal) : value is IFigure ? typeof(IFigure) : value.GetType();
            MethodInfo[] shapes = [all[i % all.Length], .. random.GetItems(Ordinary, random.Next(2))];
            random.Shuffle(shapes);
            foreach (MethodInfo shape in shapes.Append(typeof(OrdinaryShapes).GetMethod(nameof(OrdinaryShapes.Record))!))
            {
                MethodInfo closed = shape.MakeGenericMethod(type);
                (value, type) = (closed.Invoke(null, [value])!, closed.ReturnType);
            }

            string? refusal = (string?)typeof(ValueShapeTests).GetMethod(nameof(Trip), BindingFlags.NonPublic | BindingFlags.Instance)!
                .MakeGenericMethod(type).Invoke(this, BindingFlags.DoNotWrapExceptions, null, [value], null);
            if (refusal is null) continue;
            refused++;
            Assert.True(hasOddLeaf || shapes.Any(Odd.Contains), $"{type}: {refusal}");
            Assert.Matches(@"^\w+`\d\.\w+", refusal);
        }

        Assert.InRange(refused, 2 * Odd.Length, int.MaxValue);
    }

    private static MethodInfo[] ShapesOf(Type type) =>
        [.. type.GetMethods(BindingFlags.Public | BindingFlags.Static).OrderBy(method => method.Name, StringComparer.Ordinal)];

    /// <summary>Shows all data in the fields of a value, without JSON.</summary>
    private static string Dump(object? value) => value switch
    {
        null => "null",
        string or decimal or Guid or Enum or DateTime or JsonElement or int or double or byte => $"{value.GetType().Name} {value}",
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(Dump))}]{(value as IPage)?.Total}",
        _ => $"{value.GetType().Name}({string.Join(", ", FieldsOf(value.GetType()).Select(field => Dump(field.GetValue(value))))})",
    };

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null
        ? []
        : type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Concat(FieldsOf(type.BaseType));

    /// <summary>Returns why the value is refused, or null.</summary>
    private string? Trip<T>(T value)
        where T : notnull
    {
        byte[] bytes;
        try
        {
            bytes = _format.Write(value);
        }
        catch (JsonException e)
        {
            return e.Message;
        }

        Assert.Equal(Dump(value), Dump(_format.Read<T>(bytes)));
        return null;
    }

    private static class OrdinaryShapes
    {
        public static Positional<T> Record<T>(T item) => new(item);

        public static Point<T>? NullableStruct<T>(T item) => new Point<T>(item);

        public static PrivateSetter<T> Private<T>(T item) => PrivateSetter<T>.Of(item);

        public static Fields<T> Field<T>(T item) => new(item) { Changeable = item };

        public static Filled<T> GetOnlyList<T>(T item) => new(25) { Items = { item }, Numbers = { 25 } };

        public static Aggregate<T> PrivateList<T>(T item) => new Aggregate<T>().Add(item);

        public static Checked<T> HandWritten<T>(T item) => new() { Item = item };

        public static (T, int) Tuple<T>(T item) => (item, 25);

        public static KeyValuePair<string, T> Pair<T>(T item) => new("a", item);

        public static T?[] Array<T>(T item) => [item, default];

        public static IReadOnlyList<T> List<T>(T item) => [item, item];

        public static IReadOnlySet<T> Set<T>(T item) => new HashSet<T> { item };

        public static ImmutableArray<T> Immutable<T>(T item) => [item];

        public static Dictionary<int, T> Dictionary<T>(T item) => new() { [25] = item };
    }

    private static class OddShapes
    {
        public static object Untyped<T>(T item) => item!;

        public static Stack<T?> Stack<T>(T item) => new([item, default]);

        public static List<T> Extended<T>(T item) => new Page<T>(25) { item };

        public static ReadOnlyCollection<T> View<T>(T item) => new([item]);

        public static Dictionary<Point<int>, T> StructKey<T>(T item) => new() { [new(25)] = item };

        public static Secret<T> Hidden<T>(T item) => new Secret<T>().Set(item);

        public static Unmatched<T> Unmatched<T>(T item) => new(item);
    }

    private interface IFigure;

    private interface IPage
    {
        int Total { get; }
    }

    private sealed record Circle(int Radius) : IFigure;

    private class Animal
    {
        public int Legs { get; init; }
    }

    private sealed class Horse : Animal
    {
        public int Speed { get; set; }
    }

    private sealed class Tamed<T> : Animal
    {
        public T? Owner { get; set; }
    }

    private sealed record Positional<T>(T Item)
    {
        public Guid Computed => Item is null ? Guid.Empty : Guid.NewGuid();
    }

    private readonly struct Point<T>(T item)
    {
        public T Item { get; } = item;
    }

    private sealed class PrivateSetter<T>
    {
        private PrivateSetter()
        {
        }

        public T? Item { get; private set; }

        public static PrivateSetter<T> Of(T item) => new() { Item = item };
    }

    private struct Fields<T>(T item)
    {
        public readonly T Fixed = item;
        public T? Changeable;
    }

    private sealed class Filled<T>(int id)
    {
        public int Id { get; } = id;

        public List<T> Items { get; } = [];

        public ICollection<int> Numbers { get; } = [1, 2];
    }

    private sealed class Aggregate<T>
    {
        private readonly List<T> _lines = [];

        public IReadOnlyCollection<T> Items => _lines;

        public Aggregate<T> Add(T item)
        {
            _lines.Add(item);
            return this;
        }
    }

    private sealed class Checked<T>
    {
        private readonly object _lock = new();

        public T? Item
        {
            get;
            set
            {
                lock (_lock) field = value;
            }
        }
    }

    private sealed class Page<T>(int total) : List<T>, IPage
    {
        public int Total { get; } = total;
    }

    private sealed class Secret<T>
    {
        private T? _item;

        public bool IsSet => _item is not null;

        public Secret<T> Set(T item)
        {
            _item = item;
            return this;
        }
    }

    private sealed class Unmatched<T>(T other)
    {
        public T Item { get; } = other;
    }
}
