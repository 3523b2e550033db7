// The rows are those of the real libraries. They are built from data, so no database is needed.

import {expect} from 'chai';
import {Mongoose, Schema} from 'mongoose';
import {DataTypes, Model, Sequelize} from 'sequelize';
import {Locker} from '../../src/index.ts';
import {MemoryRedis} from '../../src/testing/index.ts';

const SECRET = 'correct horse';

/** Returns the copy that `once` makes of a row, after checking that Redis has no secret. */
async function copyOf<T>(row: T): Promise<T> {
  const redis = new MemoryRedis();
  await using locker = new Locker(redis);
  const copy = await locker.once('row', () => row, {keepMs: 60_000});

  const [key = expect.fail()] = (await redis.send('KEYS', ['*result*'])) as string[];
  expect(await redis.send('GET', [key])).not.to.include(SECRET);
  return copy;
}

function expectLost(copy: object | null | undefined, name: string): void {
  expect(() => Reflect.get(Object(copy), name)).to.throw(TypeError, `getter \`${name}\``);
}

const withoutPassword = (_: unknown, {password: _password, ...json}: Record<string, unknown>) =>
  json;

const modelOf = <S extends Schema>(schema: S) => new Mongoose().model('Row', schema);

describe('the result of `once` for a document of Mongoose', () => {
  const address = {city: String, geo: {lat: Number}};

  it('has `undefined` for a field that is unset or not selected', async () => {
    const User = modelOf(
      new Schema({
        name: String,
        nickname: String,
        boss: Schema.ObjectId,
        card: new Schema({number: String}),
        token: {type: String, select: false},
      }),
    );

    const {name, nickname, boss, card, token} = await copyOf(User.hydrate({name: 'Ann'}));

    expect([name, nickname, boss, card, token]).to.deep.equal(['Ann', ...Array(4)]);
  });

  it('has an object for each unset nested path, at any depth', async () => {
    const User = modelOf(new Schema({address, homes: [{address}]}));
    const rows = [{}, {address: {city: 'Bonn'}, homes: [{}]}].map((data) => User.hydrate(data));

    const [ann, bob] = await copyOf(rows);

    expect(ann?.address?.city).to.equal(undefined);
    expect(bob?.address?.city).to.equal('Bonn');
    for (const each of [ann, bob, bob?.homes[0]]) expect(each?.address?.geo).to.deep.equal({});
  });

  it('has the empty objects that its JSON leaves out', async () => {
    const theme = new Schema({color: String}, {_id: false});
    const User = modelOf(new Schema({data: Object, theme}));

    const user = await copyOf(User.hydrate({data: {}, theme: {}}));

    expect([user.data, user.theme]).to.deep.equal([{}, {}]);
  });

  it('has no unset nested path among its keys, so that writing it back erases nothing', async () => {
    const User = modelOf(new Schema({name: String, address}));
    const row = User.hydrate({name: 'Ann'});
    const stored = User.hydrate({name: 'Ann', address: {city: 'Bonn'}});

    const copy = await copyOf(row);

    expect(Object.entries(copy)).to.deep.equal(Object.entries(row.toJSON()));
    expect(JSON.stringify(copy.address)).to.equal('{}');
    expect(stored.set(copy).$getChanges()).to.deep.equal({});
  });

  it('refuses a change inside an unset nested path, which its JSON would lack, but takes a new object', async () => {
    const copy = await copyOf(modelOf(new Schema({address})).hydrate({}));

    expect(() => (Object(copy.address?.geo).lat = 50)).to.throw(TypeError);
    // Like code outside of strict mode, `Reflect.set` gets no error from a frozen object.
    expect(() => Reflect.set(Object(copy.address), 'city', 'Bonn')).to.throw('Assign a new object');
    copy.address = {city: 'Bonn'};

    expect(JSON.stringify(copy)).to.equal('{"address":{"city":"Bonn"}}');
  });

  it('can be made a document again', async () => {
    const User = modelOf(new Schema({photo: Buffer, address, homes: [{address}]}));
    const row = new User({photo: Buffer.from('PNG'), homes: [{address: {city: 'Bonn'}}, {}]});

    const copy = await copyOf(row);

    for (const user of [User.hydrate(copy), new User(copy)]) {
      expect(user.toJSON()).to.deep.equal(row.toJSON());
    }
  });

  it('throws for a field that `toJSON` hides, unless that field is unset', async () => {
    const User = modelOf(new Schema({password: String}, {toJSON: {transform: withoutPassword}}));

    const [ann, bob] = await copyOf([User.hydrate({password: SECRET}), User.hydrate({})]);

    expectLost(ann, 'password');
    expect(bob?.password).to.equal(undefined);
  });

  it('throws for a hidden field of a nested path, a subdocument or a populated document', async () => {
    const mongoose = new Mongoose();
    const account = new Schema({password: String}, {toJSON: {transform: withoutPassword}});
    const Account = mongoose.model('Account', account);
    const login = {name: String, password: String};
    const owner = {type: Schema.ObjectId, ref: 'Account'};
    const team = new Schema({login, vault: login, main: account, others: [account], owner});
    team.set('toJSON', {
      transform: (row, {vault: _vault, ...json}) => ({
        ...json,
        login: withoutPassword(row, Object(json.login)),
      }),
    });
    const Team = mongoose.model('Team', team);
    const data = {name: 'ann', password: SECRET};

    const copy = await copyOf(
      new Team({login: data, vault: data, main: data, others: [data], owner: new Account(data)}),
    );

    for (const part of [copy.login, copy.main, copy.others[0], copy.owner]) {
      expectLost(part, 'password');
    }
    expectLost(copy, 'vault');
  });

  it('does not mistake one subdocument for another if `toJSON` leaves some out', async () => {
    const post = new Schema({comments: [{text: String, removedAt: Date}]});
    post.set('toJSON', {transform: (_, {comments}) => ({comments: comments.slice(1)})});
    const row = modelOf(post).hydrate({comments: [{removedAt: new Date(17)}, {text: 'Hi'}]});

    const {comments} = await copyOf(row);

    expect(comments[0]?.removedAt).to.equal(undefined);
  });

  it('runs no virtual that `toJSON` leaves out, and throws for it', async () => {
    let queries = 0;
    const query = async (): Promise<number> => (queries += 1);
    const home = new Schema({address});
    const user = new Schema({address, homes: [home]});
    for (const schema of [user, home]) {
      for (const path of ['visits', 'address.visits']) schema.virtual(path).get(query);
    }

    const copy = await copyOf(modelOf(user).hydrate({homes: [{}]}));

    expect(queries).to.equal(0);
    for (const part of [copy, copy.address, copy.homes[0]]) expectLost(part, 'visits');
    expectLost(copy, 'id');
  });

  for (const [where, ofSchema, ofMongoose] of [
    ['the schema has `virtuals`', {virtuals: true}, {}],
    ['the schema has `getters`', {getters: true}, {}],
    ['Mongoose has `virtuals`', {}, {virtuals: true}],
  ] as const) {
    it(`has \`undefined\` for a virtual without a value if ${where} for \`toJSON\``, async () => {
      const mongoose = new Mongoose().set('toJSON', ofMongoose);
      const home = new mongoose.Schema({});
      const user = new mongoose.Schema({homes: [home]}, {toJSON: ofSchema});
      for (const schema of [user, home]) schema.virtual('photoUrl').get(() => undefined);
      user.virtual('posts', {ref: 'Post', localField: '_id', foreignField: 'author'});
      const row = new (mongoose.model('User', user))({homes: [{}]});

      const copy = Object(await copyOf(row));

      expect(copy.id).to.equal(row.id);
      expect([copy.photoUrl, copy.posts, copy.homes[0].photoUrl]).to.deep.equal([...Array(3)]);
    });
  }

  it('throws for an unset field whose getter gives a value or throws', async () => {
    const language = {type: String, get: (value?: string) => value ?? 'en'};
    const email = {type: String, get: (value: string) => value.toLowerCase()};

    const copy = await copyOf(modelOf(new Schema({language, email})).hydrate({}));

    expectLost(copy, 'language');
    expectLost(copy, 'email');
  });
});

describe('the result of `once` for a row of Sequelize', () => {
  let queries: number;

  class User extends Model {
    declare name: string;
    declare nickname?: string;
    declare password?: string;
    declare posts?: Post[];

    get isAdmin(): boolean {
      return this.name === 'Ann';
    }

    override toJSON(): object {
      return withoutPassword(this, super.toJSON());
    }
  }

  class Post extends Model {
    declare title?: string;

    get likes(): Promise<number> {
      return Promise.resolve((queries += 1));
    }
  }

  before(() => {
    const sequelize = new Sequelize({dialect: 'sqlite', dialectModule: {}});
    const {STRING, VIRTUAL} = DataTypes;
    const visits = {type: VIRTUAL, get: async () => (queries += 1)};
    User.init({name: STRING, nickname: STRING, password: STRING}, {sequelize});
    Post.init({title: STRING, visits}, {sequelize});
    User.hasMany(Post, {as: 'posts'});
  });

  beforeEach(() => (queries = 0));

  it('has `undefined` for a field that is unset or not selected', async () => {
    const {name, nickname, password, posts} = await copyOf(User.build({name: 'Ann'}));

    expect([name, nickname, password, posts]).to.deep.equal(['Ann', ...Array(3)]);
  });

  it('throws for a field that `toJSON` hides, and for a getter of the class', async () => {
    const user = await copyOf(User.build({name: 'Ann', password: SECRET}));

    expectLost(user, 'password');
    expectLost(user, 'isAdmin');
  });

  it('runs no getter that `toJSON` leaves out, and throws for it, also in an included row', async () => {
    const include = [{association: 'posts', attributes: ['id']}];

    const {posts} = await copyOf(User.build({posts: [{id: 1}]}, {include}));

    expect(queries).to.equal(0);
    expect(posts?.[0]?.title).to.equal(undefined);
    expectLost(posts?.[0], 'likes');
    expectLost(posts?.[0], 'visits');
  });
});

describe('the result of `once` for an entity of another class with `toJSON`', () => {
  it('loads no lazy relation, and throws for it', async () => {
    let queries = 0;
    class Order {
      id = 7;
      get customer(): unknown {
        return Promise.resolve((queries += 1));
      }
      set customer(_: unknown) {}
      toJSON(): object {
        return {id: this.id};
      }
    }

    const order = await copyOf(new Order());

    expect(queries).to.equal(0);
    expectLost(order, 'customer');
  });
});
