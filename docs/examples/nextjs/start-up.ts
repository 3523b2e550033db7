import {startElection} from './leader';
import {connect} from './locker';
import {startStandIn} from './stand-in-upstash';

if (!process.env.UPSTASH_REDIS_REST_URL) {
  const {url, token} = await startStandIn(connect());
  process.env.UPSTASH_REDIS_REST_URL = url;
  process.env.UPSTASH_REDIS_REST_TOKEN = token;
}

startElection();
